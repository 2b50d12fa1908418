[assembly: AssemblyTrait("Tier", "system")]
[assembly: AssemblyTrait("Group", "load")]
