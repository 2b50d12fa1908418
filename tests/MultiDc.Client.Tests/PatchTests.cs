using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>When the client sends a patch, and what follows its refusal.</summary>
public sealed class PatchTests : IDisposable
{
    private static readonly byte[] Former = RandomBytes(1, 4_000);
    private static readonly byte[] Changed = [.. Former, 1];

    private readonly FakeDatacenters world = new();
    private readonly List<WriteOperation> steps = [];
    private readonly MultiDcClient client;
    private int[] protocols = [7, 7];

    public PatchTests()
    {
        var time = new FakeTimeProvider();
        var router = new ShardRouter(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
        world.Ring = _ => Task.FromResult<RingSnapshot?>(RingSnapshot.Empty.WithKeyspace(new("orders", 1, [A, B, C])) with
        {
            Members = [.. protocols.Select(static (protocol, at) => new RingMember($"{at}", A, 1) { Protocol = protocol })],
        });
        AnswerPatches();
    }

    private IEnumerable<bool> WerePatches => steps.Select(static step => step is PatchOperation);

    public void Dispose() => client.Dispose();

    [Fact]
    public async Task A_small_change_is_one_request_with_a_patch()
    {
        Assert.IsType<AppliedBatch>(await WriteAsync(Former, Changed));

        var patch = Assert.IsType<PatchOperation>(Assert.Single(steps));
        Assert.Equal((new Revision(5), Changed.Length), (patch.Base, patch.Length));
    }

    [Fact]
    public async Task Small_values_and_values_with_little_in_common_stay_whole()
    {
        await WriteAsync(Former[..1_023], Former[..1_024]);
        await WriteAsync(Former[..1_024], Former[..1_023]);
        await WriteAsync(Former, RandomBytes(2, 4_000));
        await WriteAsync(Former[..1_024], Former[..1_024]);

        Assert.Equal([false, false, false, true], WerePatches);
    }

    [Fact]
    public async Task Only_the_first_step_of_the_key_could_be_a_patch()
    {
        var condition = When.ModifiedAt("k", new(5)) with { KnownValue = Former };
        await client.WriteAsync("orders", BatchOperation.Of([condition], [Do.Delete("k"), Do.PutBytes("k", Changed)]), null, default);
        Assert.Equal([false], WerePatches);
    }

    [Theory]
    [InlineData(new[] { 7, 6 })]
    [InlineData(new int[0])]
    public async Task Values_stay_whole_until_the_ring_shows_that_all_silos_read_patches(int[] ofSilos)
    {
        protocols = ofSilos;
        await WriteAsync(Former, Changed);
        Assert.Equal([false], WerePatches);
    }

    [Theory]
    [InlineData(RejectionReason.PreconditionFailed)]
    [InlineData(RejectionReason.InvalidArgument)]
    public async Task The_whole_value_follows_a_refusal(RejectionReason reason)
    {
        AnswerPatches(new Rejected(reason, ""));

        Assert.IsType<AppliedBatch>(await WriteAsync(Former, Changed));

        Assert.Equal([true, false], WerePatches);
        Assert.Equal(Changed, ((PutOperation)steps[1]).Value.ToArray());
    }

    [Fact]
    public async Task Nothing_follows_a_refusal_if_an_earlier_attempt_may_have_happened()
    {
        AnswerPatches(new Unknown("the leader has changed"), new Rejected(RejectionReason.InvalidArgument, "a silo is too old"));

        Assert.IsType<Unknown>(await WriteAsync(Former, Changed));

        Assert.Equal([true, true], WerePatches);
    }

    private static byte[] RandomBytes(int seed, int length)
    {
        var bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }

    private void AnswerPatches(params WriteResult[] answers)
    {
        var waiting = new Queue<WriteResult>(answers);
        world.Write = (_, request) =>
        {
            steps.Add(((BatchOperation)request.Operation).Then[^1]);
            var answer = steps[^1] is PatchOperation && waiting.TryDequeue(out var next) ? next : new AppliedBatch(new(6), true, []);
            return Task.FromResult(answer);
        };
    }

    private Task<WriteResult> WriteAsync(byte[] former, byte[] value) => client.WriteAsync(
        "orders", BatchOperation.Of([When.ModifiedAt("k", new(5)) with { KnownValue = former }], [Do.PutBytes("k", value)]), null, default);
}
