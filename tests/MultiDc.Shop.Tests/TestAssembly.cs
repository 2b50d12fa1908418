[assembly: AssemblyTrait("Tier", "cluster")]
