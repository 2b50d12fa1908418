using System.Text;

namespace MultiDc.CommandLine.Loading;

/// <summary>What one line (in CSV: one record) of a file turned out to be.</summary>
/// <param name="LineNumber">The line it begins on; the file's first is 1.</param>
internal abstract record RowLine(long LineNumber);

/// <summary>A row that can be stored.</summary>
/// <param name="LineNumber">The line it begins on.</param>
/// <param name="KeyBytes">The content of the key column; within <see cref="KeyLimits"/>.</param>
/// <param name="ValueBytes">
/// The whole row as compact JSON, columns in the file's order; within <see cref="KeyLimits"/>. With
/// <see cref="RowFileOptions.ValueColumn"/>, the text of that column.
/// </param>
internal sealed record Row(long LineNumber, byte[] KeyBytes, byte[] ValueBytes) : RowLine(LineNumber)
{
    public Row(long lineNumber, string key, string value)
        : this(lineNumber, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value))
    {
    }

    /// <summary>Null if the key never expires.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>True if a process held the key with a lease when it was exported.</summary>
    public bool HasLease { get; init; }

    public string Key => Encoding.UTF8.GetString(KeyBytes);

    public string ValueJson => Encoding.UTF8.GetString(ValueBytes);

    /// <summary>True for a lock, a claim or the like. As in a restore, writing it could take it from the process that has it now.</summary>
    public bool IsOfProcess(bool isOfConsul) => HasLease || ProcessRecords.Of(KeyBytes, ValueBytes, isOfConsul) != ProcessRecord.None;

    public bool Equals(Row? other) => other is not null
        && (LineNumber, Key, ValueJson, Expires, HasLease) == (other.LineNumber, other.Key, other.ValueJson, other.Expires, other.HasLease);

    public override int GetHashCode() => LineNumber.GetHashCode();
}

/// <summary>A line that cannot be stored.</summary>
/// <param name="LineNumber">The line it begins on.</param>
/// <param name="Reason">Why, in words that follow <c>file:line: </c>.</param>
/// <param name="EndsFile">Nothing after it can be read either: the header is wrong, or a quote is never closed.</param>
internal sealed record RowProblem(long LineNumber, string Reason, bool EndsFile = false) : RowLine(LineNumber);
