apiRules:
# Orleans generates these serializers and proxies.
- exclude:
    uidRegex: ^OrleansCodeGen
# These members would be repeated on the page of every type.
- exclude:
    uidRegex: ^System\.(Object|ValueType)$
    type: Type
- exclude:
    hasAttribute:
      uid: System.Runtime.CompilerServices.CompilerGeneratedAttribute
    type: Method
    uidRegex: \.(Equals|GetHashCode|ToString|PrintMembers|Deconstruct|op_Equality|op_Inequality)\b
- exclude:
    uidRegex: \.EqualityContract$
attributeRules:
- exclude:
    uidRegex: ^Orleans\.
