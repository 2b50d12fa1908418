using System.Text.Json;
using MultiDc.Client;
using MultiDc.Raft;
using MultiDc.Trials.Bench;

namespace MultiDc.Trials.Drills.Overload;

/// <summary>Runs workers that each wait for an answer before they send the next request.</summary>
internal sealed record ClosedLoopOrder(int Workers, int Seconds) : Order<LoadSecond[]>;

/// <summary>Sends requests at the planned rates.</summary>
internal sealed record OpenLoopOrder(FloodStage[] Plan) : Order<LoadSecond[]>;

/// <summary>
/// Sends writes and linearizable reads. A closed loop measures what the system can serve. An open loop sends a given load, whatever the
/// system can serve. Each result counts for the second in which its operation was planned to start.
/// </summary>
internal sealed class FloodPart(DrillSurroundings surroundings) : IDrillPart
{
    public const string Name = "flood";

    /// <summary>The time limit of an operation.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private const string Keyspace = "default";
    private const int Keys = 10_000;
    private const int ValueBytes = 256;
    private static readonly TimeSpan PacerStep = TimeSpan.FromMilliseconds(1);

    private static readonly TimeSpan GreatestLateness = TimeSpan.FromMilliseconds(500);

    // How long after its time limit an operation counts as unanswered.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    private readonly TimeProvider time = TimeProvider.System;
    private readonly BenchData data = new(Keys, ValueBytes, (ulong)surroundings.StartedAt);

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case ClosedLoopOrder closed:
                return closed.Answer(await RunAsync(closed.Seconds, counts => CloseAsync(closed.Workers, counts, stop)));
            case OpenLoopOrder open:
                var seconds = open.Plan.Sum(static stage => stage.Seconds);
                return open.Answer(await RunAsync(seconds, counts => FloodAsync(open.Plan, counts, stop)));
            default:
                return null;
        }
    }

    public ValueTask DisposeAsync() => default;

    private async Task<LoadSecond[]> RunAsync(int seconds, Func<LoadSeconds, Task> run)
    {
        var counts = new LoadSeconds(time, seconds);
        await run(counts);
        return [.. counts.Take(..)];
    }

    private Task CloseAsync(int workers, LoadSeconds counts, CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, workers).Select(worker => Task.Run(
        async () =>
        {
            var random = new SeededRandomSource((ulong)worker);
            while (time.GetTimestamp() is var beganAt && counts.IsWithin(beganAt))
            {
                await OneAsync(counts, beganAt, random.Next(0, Keys), random.Next(0, 2) == 0, stop);
                await Task.Yield();
            }
        },
        stop)));

    private async Task FloodAsync(FloodStage[] plan, LoadSeconds counts, CancellationToken stop)
    {
        var random = new SeededRandomSource((ulong)surroundings.StartedAt);
        var from = counts.Origin;
        foreach (var stage in plan)
        {
            var to = from + (stage.Seconds * time.TimestampFrequency);
            var loop = new OpenLoop(time, from, stage.Rate);
            var first = counts.IndexOf(from);
            var second = first;
            for (var meantAt = loop.Take(); meantAt < to; meantAt = loop.Take())
            {
                if (stage.EnoughServed > 0 && counts.IndexOf(meantAt) > second)
                {
                    second = counts.IndexOf(meantAt);
                    if (LoadSecond.CountServed(counts.Take(first..second)) >= stage.EnoughServed)
                    {
                        break;
                    }
                }

                await loop.WaitUntilAsync(meantAt, stop);

                // A slightly late operation starts at once, and its latency counts from the planned start. But if this process cannot keep
                // up, the operations must not pile up in the next stage. So they are left out, and do not count as started.
                if (time.GetElapsedTime(meantAt) < GreatestLateness)
                {
                    _ = OneAsync(counts, meantAt, random.Next(0, Keys), random.Next(0, 2) == 0, stop);
                }
            }

            from = to;
        }

        // Operations without an answer after this time count as unanswered.
        for (var waitingSince = time.GetTimestamp(); counts.UnderWay > 0 && time.GetElapsedTime(waitingSince) < Timeout + Grace;)
        {
            await Task.Delay(PacerStep, time, stop);
        }
    }

    private async Task OneAsync(LoadSeconds counts, long meantAt, int key, bool isWrite, CancellationToken stop)
    {
        counts.Begin(meantAt);
        string? failure;
        try
        {
            failure = isWrite
                ? DescribeFailure(await surroundings.Client.PutAsync(Keyspace, KeyOf(key), data.Value(new SeededRandomSource((ulong)key)), Timeout, stop))
                : DescribeFailure(await surroundings.Client.GetAsync(Keyspace, KeyOf(key), Timeout, stop));
        }
        catch (Exception exception)
        {
            stop.ThrowIfCancellationRequested();
            failure = $"{OverloadReport.Untyped}: {exception.GetType().Name}";
        }

        counts.End(meantAt, failure);
    }

    private ReadOnlyMemory<byte> KeyOf(int key) => System.Text.Encoding.UTF8.GetBytes($"{surroundings.Prefix}/{key}");

    private static string? DescribeFailure(WriteResult result) => result switch
    {
        Applied => null,
        Rejected rejected => Describe("write", rejected.Reason, rejected.RetryAfter),
        _ => "write unknown",
    };

    private static string? DescribeFailure(ReadResult result) => result is ReadRejected rejected ? Describe("read", rejected.Reason, rejected.RetryAfter) : null;

    private static string Describe(string what, RejectionReason reason, TimeSpan? retryAfter) =>
        $"{what} rejected: {JsonNamingPolicy.KebabCaseLower.ConvertName(reason.ToString())}{(reason == RejectionReason.Overloaded && retryAfter is null ? $", {OverloadReport.WithoutHint}" : "")}";
}

/// <summary>A number of operations per second, for a number of seconds.</summary>
/// <param name="Rate">The operations per second.</param>
/// <param name="Seconds">The length.</param>
/// <param name="EnoughServed">The load ends early when so many of its seconds were served. 0: it does not.</param>
internal sealed record FloodStage(double Rate, int Seconds, int EnoughServed = 0);
