namespace MultiDc.CommandLine.Loading;

/// <summary>The header of a CSV file.</summary>
/// <param name="LineNumber">The line it begins on.</param>
/// <param name="Separator">What separates the columns.</param>
/// <param name="Columns">Their names; nameless ones at the end are left out.</param>
/// <param name="KeyIndex">Which of them is the key.</param>
internal sealed record CsvHeader(long LineNumber, char Separator, IReadOnlyList<string> Columns, int KeyIndex)
{
    /// <summary>Negative unless the file is an export.</summary>
    public int ExpiryIndex => ValueColumn.Find(Columns, ExpiryColumn.Name);
}
