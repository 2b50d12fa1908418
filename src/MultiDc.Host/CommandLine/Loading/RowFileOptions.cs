using System.Text;

namespace MultiDc.CommandLine.Loading;

/// <summary>How a file of rows is written.</summary>
internal enum RowFormat
{
    /// <summary>A header line, then one record per line; RFC 4180.</summary>
    Csv,

    /// <summary>JSON objects: one per line, one after the other, or in an array.</summary>
    Json,
}

/// <summary>How to read a file of rows.</summary>
internal sealed record RowFileOptions
{
    /// <summary>
    /// The column (CSV) or property (JSON) whose content is the key. Case and spaces around it matter only where several differ by
    /// them.
    /// </summary>
    public required string KeyColumn { get; init; }

    /// <summary>The column whose content is the value. Null: the value is the whole row.</summary>
    public string? ValueColumn { get; init; }

    /// <summary>The format; null: by the file's extension, else by its content.</summary>
    public RowFormat? Format { get; init; }

    /// <summary>What separates the columns of a CSV file, an ASCII character; null: detected from the first lines.</summary>
    public char? Delimiter { get; init; }

    /// <summary>The encoding of a file without a byte-order mark; null: UTF-8.</summary>
    public Encoding? Encoding { get; init; }

    /// <summary>The line of a CSV file's header; null: the first that has the key column.</summary>
    public int? HeaderLine { get; init; }

    /// <summary>Whether spaces and tabs around a CSV file's fields belong to them.</summary>
    public bool KeepSpaces { get; init; }
}

/// <summary>The file as such cannot be read: the message says why.</summary>
internal sealed class RowFileException(string message, Exception? inner = null) : Exception(message, inner);
