using System.CommandLine;

namespace MultiDc.Trials.Drills.Applications;

/// <summary>Finds <c>multidc-bank</c>, the application of the drills for global grains and streams.</summary>
internal static class BankProgram
{
    public static Option<FileInfo?> CreateOption() => new("--program")
    {
        Description = "The application. Default: multidc-bank, as built from tests/MultiDc.Bank.", HelpName = "file",
    };

    public static Option<int> CreateSilosOption() => CommandLine.NumberOption.Number(
        "--silos", "The application's silos in each cluster. With several, each round also kills one silo and freezes one.", 1, 1, 16);

    public static string Find(string? chosen, DrillStage stage)
    {
        var file = chosen ?? stage.System.InClone("tests/MultiDc.Bank/bin/Release/net11.0/multidc-bank");
        return File.Exists(file)
            ? file
            : throw new DrillFailedException($"there is no {file}. Build it with: dotnet build tests/MultiDc.Bank -c Release");
    }
}
