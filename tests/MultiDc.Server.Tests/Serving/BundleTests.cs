using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Server.Serving;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Serving;

/// <summary>Requests to many shards in one call. The clock stands, unless a test advances it.</summary>
public sealed class BundleTests : IDisposable
{
    private const int Stuck = 5;

    private const string BundleHex =
        "20E820000521E8400B612F30406221000321E820E8000FE021E80003E03101CDB5FCD92F4D756C746944632E44656C6574654F7065726174696F6EE8"
        + "40050102C101E8E8E081002D310100000000C101C101C101E0E0C101E020E8400B612F314062C10121000321E84005010281002D310100000000C101"
        + "E0E0E0E0410309E0";

    private const string ReplyHex =
        "20E820000721E80005C1012100033101B45A261E254D756C746944632E52656164536572766564E8E8E8C00121E80001E0C10121E8C001E0090301E0"
        + "E0C101E020E8000121000331012245C63E1F4D756C746944632E4170706C696564E8E8E820E80017E0E0E0C101C101E020E80009C101C10141056E6F"
        + "E0E0412133221100554477668899AABBCCDDEEFFE0";

    private readonly BundleWorld world = new();

    public void Dispose() => world.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Waiting_puts_to_64_shards_make_one_call_for_each_datacenter_that_leads(int leading)
    {
        world.Leading = leading;
        await world.LearnAsync();
        await RequireAppliedAsync(world.Together(world.PutAsync));
        Assert.Equal((leading, 256), (world.Calls, world.Writes.Count));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task So_do_gets(int leading)
    {
        world.Leading = leading;
        await world.LearnAsync();
        await RequireServedAsync(world.Together(world.GetAsync));
        Assert.Equal(leading, world.Calls);
    }

    [Fact]
    public async Task A_write_keeps_its_session_and_sequence_when_a_call_follows_an_attempt_within_the_process()
    {
        WriteRequest? first = null;
        world.Leading = 3;
        world.WriteHere = write => ReferenceEquals(first ??= write, write) ? Task.FromResult<WriteResult>(new Unknown("deposed")) : null;
        Assert.IsType<Applied>(await world.PutAsync(1));
        var again = Assert.Single(world.Writes).Request;
        Assert.Equal((first!.Session, first.Sequence), (again.Session, again.Sequence));
    }

    [Fact]
    public async Task A_stopped_shard_delays_the_others_once_by_the_grace_and_its_writes_are_not_sent_again()
    {
        var (puts, resume) = await StopAShardAsync();
        world.Time.Advance(BundleReplies.Grace);
        await RequireAppliedAsync(puts, except: Stuck);
        Assert.False(puts[Stuck].IsCompleted);
        Assert.Equal(2, world.Calls);

        // The next bundle leaves it out, and needs no grace.
        var next = Enumerable.Range(0, 64).Select(world.PutAsync).ToArray();
        await RequireAppliedAsync(next, except: Stuck);

        resume.SetResult();
        await RequireAppliedAsync(puts);
        await RequireAppliedAsync(next);
        Assert.Equal(256 + 64, world.Writes.Count);
    }

    [Fact]
    public async Task A_late_write_whose_answer_is_lost_is_unknown_whatever_the_next_attempt_is_told()
    {
        var (puts, _) = await StopAShardAsync();
        world.BundleFault = Task.FromException<BundleReply>(new IOException("lost"));
        world.Override = static (_, _) => new Rejected(RejectionReason.AccessDenied, "no longer");
        world.Time.Advance(BundleReplies.Grace);
        await RequireAppliedAsync(puts, except: Stuck);
        Assert.IsType<Unknown>(await puts[Stuck]);
    }

    [Fact]
    public async Task So_is_a_write_whose_replica_fails_and_it_fails_no_other()
    {
        var (puts, resume) = await StopAShardAsync();
        world.Override = static (_, _) => new Rejected(RejectionReason.AccessDenied, "no longer");
        resume.SetException(new IOException("the silo is gone"));
        await RequireAppliedAsync(puts, except: Stuck);
        Assert.IsType<Unknown>(await puts[Stuck]);
    }

    [Fact]
    public async Task Only_the_part_that_needs_a_login_is_sent_again_and_to_its_replica()
    {
        await world.LearnAsync();
        world.Override = static (shard, isBundled) =>
            isBundled && shard.Number == Stuck ? new Rejected(RejectionReason.LoginRequired, "log in") : null;
        await RequireAppliedAsync(world.Together(world.PutAsync));
        Assert.Equal(256, world.Writes.Count);
    }

    [Fact]
    public async Task After_a_bundle_without_a_reply_each_shard_gets_its_own_calls()
    {
        await world.LearnAsync();
        world.BundleFault = new TaskCompletionSource<BundleReply>().Task;
        _ = world.Together(world.PutAsync);
        await world.Arrived.WaitAsync();
        world.Time.Advance(TimeSpan.FromMilliseconds(800));
        await RequireAppliedAsync(world.Together(world.PutAsync, 64));
        Assert.Equal((64, 0), (world.Calls, world.Arrived.CurrentCount));
    }

    [Fact]
    public async Task Silos_that_do_not_announce_bundles_get_none()
    {
        world.TakesBundles = false;
        await world.LearnAsync();
        await RequireAppliedAsync(world.Together(world.PutAsync, 64));
        Assert.Equal((64, 0), (world.Calls, world.Arrived.CurrentCount));
    }

    [Fact]
    public async Task Requests_to_one_shard_need_no_bundle()
    {
        await world.LearnAsync();
        Assert.All(await Task.WhenAll(world.Together(i => world.PutAsync(i * 64), 100)), static one => Assert.IsType<Applied>(one));
        Assert.Equal((1, 0), (world.Calls, world.Arrived.CurrentCount));
    }

    [Fact]
    public async Task Large_values_make_no_large_reply_and_all_arrive()
    {
        world.ValueBytes = 100_000;
        await world.LearnAsync();
        await RequireServedAsync(world.Together(world.GetAsync, 64));
        Assert.Equal(11, Assert.Single(world.Replies).Answers.Sum(static answer => answer.Reads!.Length));
    }

    [Fact]
    public async Task Late_answers_are_collected_once_and_kept_only_briefly_and_in_a_limited_number()
    {
        var time = new FakeTimeProvider();
        using var replies = new BundleReplies(time, null);
        var late = new TaskCompletionSource<object?>();
        var first = Enumerable.Range(0, BundleReplies.MaxKept + 1).Select(_ => ReplyAsync()).ToList();
        time.Advance(BundleReplies.Grace);
        var kept = new List<Guid>();
        await foreach (var replied in Task.WhenEach(first))
        {
            kept.Add((await replied).Rest!.Value);
            if (kept.Count == BundleReplies.MaxKept)
            {
                break;
            }
        }

        var beyond = Assert.Single(first, static reply => !reply.IsCompleted);
        late.SetResult(new WriteManyReply([]));
        Assert.Equal((2, null), ((await beyond).Answers.Length, (await beyond).Rest));

        var rest = await replies.CollectAsync(kept[0]);
        Assert.Equal((1, null), (Assert.Single(rest.Answers).Part, rest.Rest));
        await Assert.ThrowsAsync<KeyNotFoundException>(() => replies.CollectAsync(kept[0]));
        time.Advance(BundleReplies.LongestKeep);
        await Assert.ThrowsAsync<KeyNotFoundException>(() => replies.CollectAsync(kept[1]));

        Task<BundleReply> ReplyAsync()
        {
            var answers = new BundleAnswers(2);
            _ = answers.AddAsync(0, Task.FromResult<object?>(new WriteManyReply([])));
            _ = answers.AddAsync(1, late.Task);
            return replies.ReplyAsync(answers);
        }
    }

    /// <summary>Clients and silos of other versions read and write these bytes.</summary>
    [Fact]
    public void Bundles_and_replies_are_written_as_ever_and_read()
    {
        var (key, timeout) = (new byte[] { 1, 2 }, TimeSpan.FromSeconds(2));
        var bundle = new Bundle(
        [
            new("a/0@b", [new(new(7), new(1), new DeleteOperation(key), timeout)], null),
            new("a/1@b", null, [new(key, timeout)]),
        ])
        { Ticket = [9] };
        var reply = new BundleReply(
            [new(1, Reads: [new ReadServed(null)]), new(0, Writes: [new Applied(new(11))]), new(2, Failure: "no")],
            new Guid("00112233-4455-6677-8899-aabbccddeeff"));
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();

        // Each request ends with its priority and origin. A read also says whether it may be stale.
        // Both say whether a follower may answer, and a read has a minimum revision.
        var today = BundleHex.Replace("C101C101C101E0E0C101E0", "C101C101C10101010101C101E0E0C101E0", StringComparison.Ordinal)
            .Replace("0000C101E0E0E0", "0000C1010101010101010101C101E0E0E0", StringComparison.Ordinal);
        Assert.True((today, ReplyHex) == (Hex(bundle), Hex(reply)), $"{Hex(bundle)}\n{Hex(reply)}");
        Assert.Equal(today, Hex(serializer.Deserialize<Bundle>(Convert.FromHexString(BundleHex))));
        Assert.Equal(ReplyHex, Hex(serializer.Deserialize<BundleReply>(Convert.FromHexString(ReplyHex))));

        string Hex<T>(T value) => Convert.ToHexString(serializer.SerializeToArray(value));
    }

    // Returns when a bundle of 256 puts waits for this shard.
    private async Task<(Task<WriteResult>[] Puts, TaskCompletionSource Resume)> StopAShardAsync()
    {
        await world.LearnAsync();
        var resume = new TaskCompletionSource();
        world.Stopped[Stuck] = resume.Task;
        var puts = world.Together(world.PutAsync);
        await world.Arrived.WaitAsync();
        return (puts, resume);
    }

    private static async Task RequireAppliedAsync(Task<WriteResult>[] puts, int? except = null)
    {
        foreach (var (i, put) in puts.Index().Where(put => put.Index % BundleWorld.Shards != except))
        {
            Assert.Equal((ulong)i, Assert.IsType<Applied>(await put.WaitAsync(TimeSpan.FromMinutes(1))).Revision.Value);
        }
    }

    private static async Task RequireServedAsync(Task<ReadResult>[] gets)
    {
        foreach (var (i, get) in gets.Index())
        {
            Assert.Equal(i, BitConverter.ToInt32(Assert.IsType<ReadServed>(await get.WaitAsync(TimeSpan.FromMinutes(1))).Entry!.Key.Span));
        }
    }
}
