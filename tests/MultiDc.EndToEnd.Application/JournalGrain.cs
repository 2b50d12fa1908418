namespace MultiDc.EndToEnd.Application;

internal interface IJournalGrain : IGrainWithStringKey
{
    Task AddAsync(int number);

    Task<int[]> ReadAsync();
}

[GenerateSerializer]
internal sealed class Journal
{
    [Id(0)]
    public List<int> Numbers { get; set; } = [];

    /// <summary>Follows from the last number, so that a reader notices parts of different writes.</summary>
    [Id(1)]
    public byte[] Attachment { get; set; } = [];
}

/// <summary>A grain whose state is stored in parts if its key begins with "large".</summary>
internal sealed class JournalGrain([PersistentState("journal")] IPersistentState<Journal> journal) : Grain, IJournalGrain
{
    private const int LargeBytes = 1_100_000;
    private const int SmallBytes = 100;

    public async Task AddAsync(int number)
    {
        // This discards what a failed write has left in memory.
        await ReadAsync();
        journal.State.Numbers.Add(number);
        journal.State.Attachment = CreateAttachment(number);
        await journal.WriteStateAsync();
    }

    public async Task<int[]> ReadAsync()
    {
        await journal.ReadStateAsync();
        if (journal.State.Numbers is [.., var last] && !journal.State.Attachment.SequenceEqual(CreateAttachment(last)))
        {
            throw new InvalidDataException($"violation: the state of {this.GetPrimaryKeyString()} is damaged");
        }

        return [.. journal.State.Numbers];
    }

    private byte[] CreateAttachment(int number)
    {
        var isLarge = this.GetPrimaryKeyString().StartsWith("large", StringComparison.Ordinal);
        var bytes = new byte[isLarge ? LargeBytes : SmallBytes];
        new Random(number).NextBytes(bytes);
        return bytes;
    }
}
