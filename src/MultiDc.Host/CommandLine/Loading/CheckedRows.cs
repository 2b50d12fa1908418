namespace MultiDc.CommandLine.Loading;

/// <summary>The second reading of a file. It holds each block of rows back until its hash matches that of the first reading.</summary>
internal sealed class CheckedRows(RowDigest first)
{
    /// <summary>True if <see cref="Read"/> has ended early, because the rows differ.</summary>
    public bool HasChanged { get; private set; }

    public IEnumerable<RowLine> Read(IEnumerable<RowLine> lines)
    {
        var second = new RowDigest();
        var block = new Queue<Row>();
        foreach (var line in lines)
        {
            if (line is not Row row)
            {
                yield return line;
                continue;
            }

            block.Enqueue(row);
            second.Add(row);
            if (!second.IsAtEndOfBlock)
            {
                continue;
            }

            if (!first.BeginsWithBlocksOf(second))
            {
                HasChanged = true;
                yield break;
            }

            while (block.TryDequeue(out var same))
            {
                yield return same;
            }
        }

        HasChanged = second.ToString() != first.ToString();
        while (!HasChanged && block.TryDequeue(out var last))
        {
            yield return last;
        }
    }
}
