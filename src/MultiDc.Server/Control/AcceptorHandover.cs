using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Registers;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// The steps that hand the keys of a keyspace's present acceptors over to its next ones, for one rebuild. Each step throws
/// <see cref="AcceptorUnavailableException"/> if it fails.
/// </summary>
/// <remarks>
/// Why it is safe: a sealed majority meets every majority that has decided something, and nothing is decided after the seal. So the merge
/// of its rows has all that was decided. Two majorities may differ in what is not decided. If their copies mixed, a late write of one could
/// replace what the new acceptors have decided. So only one handover, from one majority, ever writes to a generation.
/// </remarks>
internal sealed class AcceptorHandover(KeyspaceDescriptor keyspace, AcceptorLinks links, SystemShards shards, TimeProvider time)
{
    // So many rows of the greatest size fit into a batch.
    private const int RowsOfBatch = 48;
    private const int AttemptsOfPage = 5;

    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan AnswerPatience = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    // The page after it is empty.
    private static readonly byte[] LastKey = [.. Enumerable.Repeat(byte.MaxValue, RegisterLimits.MaxKeyBytes)];

    private readonly KeyspaceDescriptor[] next = [.. keyspace.NextAcceptors!.Groups];

    private int Majority => (keyspace.Acceptors.Length / 2) + 1;

    /// <summary>Waits until the shards of all next acceptors serve.</summary>
    /// <param name="requireWanted">Throws if the waiting is in vain.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task WaitForNextAsync(Action requireWanted, CancellationToken cancellationToken) => WaitForAllAsync(
        "not all new acceptors have started", StartPatience,
        async acceptor =>
        {
            requireWanted();
            try
            {
                await StoreOf(acceptor).GetWriteCountAsync();
                return null;
            }
            catch (AcceptorUnavailableException exception)
            {
                return exception.Message;
            }
        },
        cancellationToken);

    /// <summary>Returns the present acceptors that can tell their rows. They are at least a majority.</summary>
    public Task<KeyspaceDescriptor[]> FindSoundAsync() => RequireMajorityAsync([.. keyspace.Acceptors], "can tell its keys", ProbeAsync);

    /// <summary>Seals acceptors. From now on the keyspace may be paused, even if this fails.</summary>
    /// <returns>A majority that is sealed.</returns>
    public async Task<KeyspaceDescriptor[]> SealAsync(KeyspaceDescriptor[] sound)
    {
        var closed = await RequireMajorityAsync(sound, "is sealed", async acceptor =>
        {
            try
            {
                return await links.CallAsync(acceptor, static (grain, credential) => grain.SealAsync(credential));
            }
            catch (AcceptorUnavailableException exception)
            {
                return exception.Message;
            }
        });
        return closed[..Majority];
    }

    /// <summary>Copies the merged rows of a sealed majority to all next acceptors. One page of each is in memory at a time.</summary>
    /// <param name="majority">What <see cref="SealAsync"/> has returned.</param>
    /// <param name="copied">Gets the number of keys of each page.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task CopyAsync(KeyspaceDescriptor[] majority, Action<int> copied, CancellationToken cancellationToken)
    {
        for (ReadOnlyMemory<byte>? after = null; ;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var pages = await Task.WhenAll(majority.Select(acceptor => ReadSealedAsync(acceptor, after, cancellationToken)));
            var (rows, hasMore) = AcceptorPages.Merge(pages);
            await Task.WhenAll(rows.Chunk(RowsOfBatch).SelectMany(batch => next.Select(async acceptor =>
            {
                try
                {
                    await StoreOf(acceptor).FillAsync(batch, next.Length, AnswerPatience);
                }
                catch (AcceptorUnavailableException exception)
                {
                    throw new AcceptorUnavailableException(
                        $"the new acceptor in {acceptor.Datacenters[0]} did not take keys: {exception.Message}");
                }
            })));
            copied(rows.Length);
            if (!hasMore)
            {
                return;
            }

            after = rows[^1].Key;
        }
    }

    /// <summary>Waits until all next acceptors answer. They begin when their silos have seen the switch of the ring.</summary>
    public Task WaitForAnswersAsync(CancellationToken cancellationToken) =>
        WaitForAllAsync("not all new acceptors answer yet", AnswerPatience, ProbeAsync, cancellationToken);

    private async Task<AcceptorRows> ReadSealedAsync(
        KeyspaceDescriptor acceptor, ReadOnlyMemory<byte>? after, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            var page = await AcceptorPages.ReadAsync(links, acceptor, after);
            if (page is { Problem: null, IsSealed: true })
            {
                return page;
            }

            if (page.Problem is null || attempt == AttemptsOfPage)
            {
                throw new AcceptorUnavailableException(AcceptorPages.Describe(acceptor, page.Problem ?? "its store has lost the seal"));
            }

            await Task.Delay(Pause, time, cancellationToken);
        }
    }

    private async Task WaitForAllAsync(
        string otherwise, TimeSpan patience, Func<KeyspaceDescriptor, Task<string?>> findProblem, CancellationToken cancellationToken)
    {
        var begunAt = time.GetTimestamp();
        while (Describe(next, await Task.WhenAll(next.Select(findProblem))) is { Length: > 0 } problems)
        {
            if (time.GetElapsedTime(begunAt) > patience)
            {
                throw new AcceptorUnavailableException($"{otherwise}; {problems}");
            }

            await Task.Delay(Pause, time, cancellationToken);
        }
    }

    private async Task<KeyspaceDescriptor[]> RequireMajorityAsync(
        KeyspaceDescriptor[] acceptors, string what, Func<KeyspaceDescriptor, Task<string?>> findProblem)
    {
        var problems = await Task.WhenAll(acceptors.Select(findProblem));
        KeyspaceDescriptor[] good = [.. acceptors.Where((_, i) => problems[i] is null)];
        return good.Length >= Majority ? good
            : throw new AcceptorUnavailableException($"no majority of the present acceptors {what}; {Describe(acceptors, problems)}");
    }

    private async Task<string?> ProbeAsync(KeyspaceDescriptor acceptor) =>
        (await AcceptorPages.ReadAsync(links, acceptor, LastKey)).Problem;

    private AcceptorStore StoreOf(KeyspaceDescriptor acceptor) => new(shards.Router, AcceptorLinks.SeatOf(acceptor));

    private static string Describe(KeyspaceDescriptor[] acceptors, string?[] problems) => string.Join(
        "; ",
        acceptors.Zip(problems).Where(static at => at.Second is not null)
            .Select(static at => AcceptorPages.Describe(at.First, at.Second!)));
}
