# Lists the kinds of an OpenAPI description and the fields of their types, for scripts/record-schema.

def short: split(".")[-3:] | join(".");
def referenced: .["$ref"] | ltrimstr("#/definitions/");

# Types whose JSON has several forms, and types of which the API reads nothing.
def is_free: test("\\.(FieldsV1|IntOrString|JSON|JSONSchemaProps\\w*|MicroTime|Quantity|RawExtension|Time)$");

# The fields that identify the items of a list, as server-side apply finds them.
def keys_of_items:
    if .["x-kubernetes-list-type"] then .["x-kubernetes-list-map-keys"] // []
    elif .["x-kubernetes-patch-strategy"] // "" | contains("merge") then [.["x-kubernetes-patch-merge-key"] // empty]
    else [] end;

def shape($types):
    if .["$ref"] then referenced | if is_free or ($types[.].properties | not) then "any" else short end
    elif .type == "array" then "[\(.items | shape($types))]\(keys_of_items | join("+"))"
    elif .additionalProperties then "{\(.additionalProperties | shape($types))}"
    else {string: "text", integer: "number", number: "number", boolean: "bool"}[.type // ""] // "any" end;

.definitions as $all
| [.paths | to_entries[] | select((.key | endswith("/{name}")) and .value.patch)
    | (.value.patch["x-kubernetes-group-version-kind"] | [.group, .version, .kind] | map(select(. != "")) | join("/")) as $kind
    | {$kind, type: (.value.patch.responses["200"].schema | referenced), scope: (if .key | contains("{namespace}") then "namespace" else "cluster" end)}
] as $kinds
| (reduce $kinds[].type as $type ($all; del(.[$type].properties.status))) as $types
| def parts: [$types[.].properties | .. | objects | select(.["$ref"] | type == "string") | referenced | select(is_free | not)];
  def reached: (. + map(parts[]) | unique) as $more | if $more == . then . else $more | reached end;
  ($kinds[] | {$minor, subject: .kind, entry: "\(.scope):\(.type | short)"}),
  ($kinds | map(.type) | reached[] as $type | $types[$type].properties // {} | to_entries[]
    | {$minor, subject: ($type | short), entry: "\(.key):\(.value | shape($types))"})
