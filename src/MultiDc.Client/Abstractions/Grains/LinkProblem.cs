namespace MultiDc.Grains;

/// <summary>What prevents a new connection. The numbers are sent between silos.</summary>
internal enum LinkFault
{
    /// <summary>One end refuses the other's certificate, or a silo's certificate files are unusable.</summary>
    Certificate = 0,

    /// <summary>The silo at the address has another <c>SiloKey</c>.</summary>
    Key = 1,

    /// <summary>The gateway's name cannot be resolved.</summary>
    Dns = 2,

    /// <summary>The connection is refused, closed or not answered.</summary>
    Network = 3,

    /// <summary>The address leads to another datacenter or system.</summary>
    Address = 4,

    /// <summary>The address leads to a silo that claims the same datacenter, but is not in the same Orleans cluster.</summary>
    Conflict = 5,
}

/// <summary>A link that works only because its connection is already open, and that would be lost in a restart.</summary>
/// <param name="Fault">The kind of cause.</param>
/// <param name="Text">The link and the cause, for operators. It continues a sentence that begins with the silo's name.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LinkProblem")]
internal sealed record LinkProblem([property: Id(0)] LinkFault Fault, [property: Id(1)] string Text)
{
    public const string Guide = "docs/operate/troubleshooting.md#new-connections-fail";

    /// <summary>The first few problems of a system, as reasons for a verdict.</summary>
    public static IEnumerable<string> Describe(IEnumerable<(string Silo, LinkProblem Problem)> problems)
    {
        const int Named = 3;
        string[] all = [.. problems.Select(static one => $"silo {one.Silo} {one.Problem.Text}").Distinct().Order(StringComparer.Ordinal)];
        return all.Length <= Named ? all : [.. all.Take(Named - 1), $"{all.Length - Named + 1} more links would not survive a restart"];
    }
}
