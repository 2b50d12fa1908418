using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>
/// Sends one kind of requests to all replicas of a keyspace in a datacenter. A <see cref="CallBatcher{TRequest, TReply}"/> decides which
/// travel together. If these are for one replica, it gets the call. Otherwise they become a bundle, with a part for each replica.
/// <para>
/// A late part is not sent again. Its answer is collected by a further call, so its callers get what a call of their own would have got.
/// </para>
/// </summary>
internal sealed class BundleBatcher<TRequest, TReply>
    where TReply : class
{
    private readonly RequestKind<TRequest, TReply> kind;
    private readonly BundleWay way;
    private readonly TimeProvider time;
    private readonly CallBatcher<Asked, TReply> batcher;

    public BundleBatcher(RequestKind<TRequest, TReply> kind, BundleWay way, TimeProvider time)
    {
        (this.kind, this.way, this.time) = (kind, way, time);
        batcher = new((grain, asked) => kind.AskOneAsync(grain, asked.Request), AskManyAsync, asked => kind.BytesOf(asked.Request), time)
        {
            LateReplyOf = asked => asked.Part is { } part ? TakeAsync(part, asked) : AskApartAsync(asked),
        };
    }

    /// <summary>Sends a request. If it fails, its outcome is unknown.</summary>
    public Task<TReply> AskAsync(ReplicaCall call, TRequest request) =>
        batcher.AskAsync(call.Grain, new(call, request), call.Timeout, call.Lost);

    private async Task<TReply[]> AskManyAsync(IReplicaGrain grain, Asked[] all)
    {
        // Use the connection of the newest request, which is open now.
        var newest = all[^1].Call;
        if (Array.TrueForAll(all, asked => asked.Call.Batchers == newest.Batchers))
        {
            return await kind.AskManyAsync(grain, Array.ConvertAll(all, static asked => asked.Request)).ConfigureAwait(false);
        }

        if (way.FindGrain(newest.Link!) is not { } bundles)
        {
            return new TReply[all.Length];
        }

        var parts = Split(all);
        var bundle = new Bundle([.. parts.Select(part => kind.PartOf(part.Replica.Key, [.. part.Requests]))]);
        var sentAt = time.GetTimestamp();
        var reply = await way.SendAsync(bundles, bundle, newest.Link!.RoundTripTime.GetValueOrDefault()).ConfigureAwait(false);
        foreach (var answer in reply.Answers)
        {
            parts[answer.Part].Answer.SetResult(answer);
        }

        if (reply.Answers.Length < parts.Count)
        {
            _ = CollectAsync(bundles, reply.Rest, parts, time.GetElapsedTime(sentAt), newest.Lost);
        }

        return Array.ConvertAll(all, asked => FindReply(asked)!);
    }

    private TReply? FindReply(Asked asked) => asked.Part!.Answer.Task is { IsCompletedSuccessfully: true, Result: { Failure: null } answer }
        ? kind.ReplyOf(answer, asked.Position)
        : null;

    private static List<Part> Split(Asked[] all)
    {
        var (parts, byReplica) = (new List<Part>(), new Dictionary<ReplicaBatchers, Part>());
        foreach (var asked in all)
        {
            var replica = asked.Call.Batchers;
            if (!byReplica.TryGetValue(replica, out var part))
            {
                parts.Add(byReplica[replica] = part = new(replica));
            }

            (asked.Part, asked.Position) = (part, part.Requests.Count);
            part.Requests.Add(asked.Request);
        }

        return parts;
    }

    // Late replicas stay out of the next bundles, which they would delay too. One that is less than "usual" behind returns at once.
    private async Task CollectAsync(IBundleGrain bundles, Guid? rest, List<Part> parts, TimeSpan usual, CancellationToken lost)
    {
        var begunAt = time.GetTimestamp();
        var late = parts.FindAll(static part => !part.Answer.Task.IsCompleted);
        if (2 * late.Count <= parts.Count)
        {
            // If most are late, the others were only refused at once.
            late.ForEach(static part => part.Replica.StayApart());
        }

        try
        {
            for (var missing = late.Count; missing > 0;)
            {
                var next = rest ?? throw new InvalidDataException($"{missing} parts of a bundle have no answer");
                var reply = await way.CollectAsync(bundles, next).WaitAsync(lost).ConfigureAwait(false);
                foreach (var answer in reply.Answers)
                {
                    var part = parts[answer.Part];
                    if (time.GetElapsedTime(begunAt) < usual)
                    {
                        part.Replica.Rejoin();
                    }

                    part.Answer.SetResult(answer);
                }

                (rest, missing) = (reply.Rest, missing - reply.Answers.Length);
            }
        }
        catch (Exception exception)
        {
            late.ForEach(part => part.Answer.TrySetException(exception));
        }
    }

    private async Task<TReply> TakeAsync(Part part, Asked asked)
    {
        var answer = await part.Answer.Task.ConfigureAwait(false);
        if (FindReply(asked) is { } reply)
        {
            return reply;
        }

        part.Replica.StayApart();
        return answer.Failure is { } failure ? throw new IOException(failure) : await AskApartAsync(asked).ConfigureAwait(false);
    }

    private Task<TReply> AskApartAsync(Asked asked) =>
        kind.BatcherOf(asked.Call.Batchers).AskAsync(asked.Call.Grain, asked.Request, asked.Call.Timeout, asked.Call.Lost);

    private sealed class Asked(ReplicaCall call, TRequest request)
    {
        public ReplicaCall Call => call;

        public TRequest Request => request;

        /// <summary>Null unless it has left in a bundle.</summary>
        public Part? Part { get; set; }

        public int Position { get; set; }
    }

    private sealed class Part(ReplicaBatchers replica)
    {
        public ReplicaBatchers Replica => replica;

        public List<TRequest> Requests { get; } = [];

        public TaskCompletionSource<PartAnswer> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
