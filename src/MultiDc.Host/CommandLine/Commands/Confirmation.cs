using System.Text;
using MultiDc.CommandLine.Loading;

namespace MultiDc.CommandLine.Commands;

/// <summary>Asks whether what cannot be undone is meant.</summary>
internal static class Confirmation
{
    private const int LongestAnswer = 4096;

    /// <summary>Refuses when nobody is there who could be asked.</summary>
    /// <param name="surroundings">The process.</param>
    /// <param name="what">What would happen, after "this".</param>
    /// <param name="isForGood">False if it can be undone for a while.</param>
    /// <exception cref="CommandException">Nobody is there.</exception>
    public static void RequirePerson(Surroundings surroundings, string what, bool isForGood = true)
    {
        if (!surroundings.ErrorIsTerminal)
        {
            var extent = isForGood ? " permanently" : "";
            throw new CommandException(ExitCode.WrongUsage, $"this {what}{extent}: give --yes if that is what you want");
        }
    }

    /// <summary>The answer to a question; null: there is none.</summary>
    public static string? Ask(Surroundings surroundings, string question)
    {
        surroundings.Error.Write(question);
        using var typed = new StreamReader(surroundings.In, Encoding.UTF8, leaveOpen: true);
        return TextLines.Read(typed, LongestAnswer).FirstOrDefault()?.Trim();
    }
}
