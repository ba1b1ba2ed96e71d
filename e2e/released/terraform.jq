# Prints the output of "tofu providers schema -json" as lines that can be compared.
def block($at):
  "\($at) block",
  (.attributes // {} | to_entries[] | "\($at).\(.key)" as $name | .value
    | "\($name) \(.type | tojson)",
      (select(.required or .optional) | "\($name) argument"),
      (("required", "sensitive", "write_only") as $flag | select(.[$flag]) | "\($name) \($flag)")),
  (.block_types // {} | to_entries[] | "\($at).\(.key)" as $name | .value
    | "\($name) \(.nesting_mode)", (.block | block($name)));

.provider_schemas[]
| (.provider.block | block("provider")),
  (.resource_schemas | to_entries[] | .key as $name | .value.block | block($name)),
  (.data_source_schemas | to_entries[] | .key as $name | .value.block | block("data.\($name)"))
