[assembly: AssemblyTrait("Tier", "system")]
