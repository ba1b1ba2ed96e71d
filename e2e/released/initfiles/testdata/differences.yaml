# The intended differences from the recording. The command line must still set up the service that it asks for.
#
#   - reason: A read that fails or stalls gets a second attempt.
#     commands: ["gateways-*"]
#     changes: ["service.yaml *SecondAttempt: unset -> true"]
#
# "changes" holds lines as the test prints them: "FILE SETTING: OLD -> NEW". In "commands" and "changes",
# * matches any text. Every command and change of an entry must match a difference.

- reason: Node files have one set of defaults, so the Helm values no longer select them.
  commands: ["kubernetes-*"]
  changes: ["values-*.yaml edition: 2 -> unset"]
