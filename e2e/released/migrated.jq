# What the migration must change in the service documents of the stored plans. CHANGELOG.md explains the keys.
def keep_former_defaults:
  .edition = 2
  | .generatedNames = "all"
  | .profileDefaults.steering = "observe"
  | .geo.learn //= "observe"
  | (.backends[] | select(.url // "" | startswith("http://"))).hostHeader = "backend"
  | (.profiles[] | select(.name == "contoso")).monitorConfig.path = "/status-0123456789abcdef"
  | (.profiles[] | select(.name == "smtp")).monitorConfig.timeoutInSeconds = 10
  | if any(.profiles[]; .steering == "apply") then .apis[].secondAttempt = false else . end;

if .edition == 2 then . else keep_former_defaults end | del(.notifications[]?.groupBy)
