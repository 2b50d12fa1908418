using System.Text.RegularExpressions;
using MultiDc.StateCorpus.Cases;

namespace MultiDc.StateCorpus.Running;

/// <summary>The command-line options, which README.md describes.</summary>
internal sealed class RunOptions
{
    public const string Today = "today";

    /// <summary>The folder with the frozen files of the releases.</summary>
    public string Frozen { get; set; } = Path.Combine(AppContext.BaseDirectory, "Frozen");

    /// <summary>The folder of this program as it was built against the previous release.</summary>
    public string? Previous { get; set; }

    public string Cases { get; set; } = ".";

    public string Setups { get; set; } = ".";

    public bool Verbose { get; set; }

    /// <summary>The folder in which a worker exchanges files with the other processes.</summary>
    public string Folder { get; set; } = "";

    /// <summary>The version of the libraries that a worker must have loaded.</summary>
    public string Version { get; set; } = Today;

    /// <summary>The version whose data the worker of a release reads.</summary>
    public string Writer { get; set; } = Today;

    public List<Case> SelectCases() => [.. Corpus.Create().Where(one => Regex.IsMatch(one.Name, Cases))];

    public List<Setup> SelectSetups() => [.. Setup.All.Where(one => Regex.IsMatch(one.Name, Setups))];
}
