namespace MultiDc.Backup.Tests;

/// <summary>Tests that run while no other does: they start silos, or change what the whole process shares.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}
