using System.Reflection;

namespace MultiDc.Client.OrleansInternals;

/// <summary>An assembly whose types are used by name. Declaring a type or member here is what gets it checked at startup.</summary>
internal sealed class NamedPackage(string name)
{
    private readonly List<NamedType> types = [];
    private readonly Lazy<Assembly?> assembly = new(() => Load(name));

    public string Name => name;

    /// <summary>What a missing declaration means, as a sentence for a warning. If null, a missing declaration stops the startup.</summary>
    public string? Warning { get; init; }

    /// <summary>Null if the application does not have the package.</summary>
    public Assembly? Assembly => assembly.Value;

    public NamedType Declare(string fullName)
    {
        types.Add(new(this, fullName));
        return types[^1];
    }

    public IEnumerable<string> FindMissing() => Assembly is null ? [] : types.SelectMany(static type => type.FindMissing());

    public override string ToString() => $"{name} {Assembly?.GetCustomAttribute<AssemblyFileVersionAttribute>()?.Version}";

    private static Assembly? Load(string name)
    {
        try
        {
            return Assembly.Load(name);
        }
        catch (FileNotFoundException)
        {
            // Most packages are optional.
            return null;
        }
    }
}
