using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>The stamps of the replicas that run on this silo. Answers probes on the caller's thread.</summary>
internal sealed class LocalStamps
{
    private readonly ConcurrentDictionary<Guid, PublishedStamp> byOpening = [];

    public void Add(Guid openingId, PublishedStamp stamp) => byOpening[openingId] = stamp;

    public void Remove(Guid openingId, PublishedStamp stamp) => byOpening.TryRemove(KeyValuePair.Create(openingId, stamp));

    /// <summary>Returns for each stamp whether a replica of this silo has it now.</summary>
    public async Task<ImmutableArray<bool>> AnswerAsync(ImmutableArray<ReplicaStamp> asked)
    {
        var answers = ImmutableArray.CreateBuilder<bool>(asked.Length);
        foreach (var (openingId, term) in asked)
        {
            answers.Add(byOpening.TryGetValue(openingId, out var stamp) && await stamp.HoldsAsync(term));
        }

        return answers.MoveToImmutable();
    }
}
