using System.Text.Json;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Doctor;

/// <summary>Tells what the doctor has found, to people or to programs.</summary>
internal static class DiagnosisWriter
{
    private const string Indent = "    ";

    /// <param name="output">Where it is written.</param>
    /// <param name="width">How many characters a line may have. Null: as many as it takes.</param>
    /// <param name="diagnosis">What the doctor says.</param>
    public static void WriteText(TextWriter output, int? width, Diagnosis diagnosis)
    {
        foreach (var finding in diagnosis.Findings)
        {
            Wrap($"{NameOf(finding.Severity)}: {finding.Text}", "  ");

            // Perhaps a command, which is easier to copy from one line.
            output.WriteLine($"{Indent}{finding.Remedy}");
        }

        if (!diagnosis.IsBad)
        {
            output.WriteLine("nothing to mend");
        }

        if (diagnosis.Unchecked.Count > 0)
        {
            output.WriteLine();
            output.WriteLine("not checked:");
            foreach (var one in diagnosis.Unchecked)
            {
                Wrap($"{Indent}{one.Check}: {one.Reason}", Indent + Indent);
            }
        }

        void Wrap(string text, string indent)
        {
            while (text.Length > width && text.LastIndexOf(' ', width.Value) is var end && end > indent.Length)
            {
                output.WriteLine(text[..end]);
                text = indent + text[(end + 1)..];
            }

            output.WriteLine(text);
        }
    }

    /// <summary>An object per line.</summary>
    public static void WriteJson(TextWriter output, Diagnosis diagnosis)
    {
        foreach (var finding in diagnosis.Findings)
        {
            JsonLine.Write(
                output,
                new { Type = "finding", Severity = NameOf(finding.Severity), finding.Check, finding.Text, finding.Remedy });
        }

        foreach (var one in diagnosis.Unchecked)
        {
            JsonLine.Write(output, new { Type = "unchecked", one.Check, one.Reason });
        }
    }

    public static string NameOf(Severity severity) => JsonNamingPolicy.CamelCase.ConvertName(severity.ToString());
}
