using MultiDc.Trials.Drills;

namespace MultiDc.Host.Tests.Drills;

/// <summary>What each drill prints, to the letter: for people, then the JSON object for programs.</summary>
[Trait("Check", "true")]
public sealed class DrillReportTests
{
    public static TheoryData<string> Names => [.. SampleReports.All.Keys];

    /// <summary>MULTIDC_REWRITE=1 writes the files. Members of the JSON object that were released stay.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public void A_report_is_what_its_file_has(string name)
    {
        using var printed = new StringWriter { NewLine = "\n" };
        SampleReports.All[name].Write(printed);
        SampleReports.All[name].WriteJson(printed);
        var file = Repository.PathOf("tests", "MultiDc.Host.Tests", "Drills", "Reports", $"{name}.txt");
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(file, printed.ToString());
        }

        Assert.Equal(File.ReadAllText(file), printed.ToString());
    }
}
