using System.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary>A silo as the command line names it: <c>east/silo-2</c>.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Name">Its name there.</param>
internal readonly record struct SiloName(DatacenterId Datacenter, string Name)
{
    /// <summary>The names of silos that <c>multidc run</c> starts begin with their datacenter. Others do not.</summary>
    public static SiloName Of(DatacenterId datacenter, string name) =>
        new(datacenter, name.StartsWith($"{datacenter}/", StringComparison.Ordinal) ? name[(datacenter.Value.Length + 1)..] : name);

    public static Argument<string> Argument(string description) => new("SILO")
    {
        Description = $"{description}: DATACENTER/NAME, with the name that 'multidc status' shows.",
    };

    /// <exception cref="CommandException">The text has another form.</exception>
    public static SiloName Parse(string text) =>
        text.IndexOf('/') is > 0 and var slash && slash < text.Length - 1 && Names.IsDatacenter(text[..slash])
            ? new(new(text[..slash]), text[(slash + 1)..])
            : throw new CommandException(ExitCode.WrongUsage, $"{Shown.Quoted(text)} is not of the form DATACENTER/SILO, as in dc1/silo-2");

    public override string ToString() => $"{Datacenter}/{Name}";
}
