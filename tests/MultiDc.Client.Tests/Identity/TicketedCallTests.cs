using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Identity;
using MultiDc.Grains;

namespace MultiDc.Client.Tests.Identity;

/// <summary>Which ticket a call carries, and what a caller hears who cannot log in.</summary>
public sealed class TicketedCallTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly FakeDatacenters world = new();
    private readonly LateLogin login = new();

    [Fact]
    public async Task The_first_request_waits_for_the_login_and_the_ring_does_not()
    {
        Assert.True(new TicketedLinks(world, login).TryGetLink(FakeDatacenters.A, out var link));
        Assert.True(link.TryGetGrain<IRingGrain>("a", out var ring));
        Assert.True(ring.GetSnapshotAsync(default).IsCompletedSuccessfully, "nobody needs a ticket for the ring");

        Assert.True(link.TryGetGrain<IReplicaGrain>("default/0@a", out var replica));
        byte[]? shown = null;
        world.Read = (_, request) =>
        {
            shown = request.Ticket;
            return Task.FromResult<ReadResult>(new ReadServed(null));
        };
        var reading = replica.ReadAsync(new(new byte[1], Patience));
        Assert.False(reading.IsCompleted);
        login.Ticket.SetResult([7]);
        await reading;
        Assert.Equal([7], shown);
    }

    [Theory]
    [InlineData(true, RejectionReason.LoginRequired)]
    [InlineData(false, RejectionReason.Unavailable)]
    public async Task Whoever_cannot_log_in_hears_why(bool isFinal, RejectionReason reason)
    {
        login.IsFinal = isFinal;
        login.Ticket.SetResult(null);
        world.DefineKeyspace = static (_, _) => Task.FromResult<WriteResult>(new Rejected(RejectionReason.LoginRequired, "log in"));
        Assert.True(new TicketedLinks(world, login).TryGetLink(FakeDatacenters.A, out var link));
        Assert.True(link.TryGetGrain<IRingGrain>("a", out var ring));
        var refused = Assert.IsType<Rejected>(await ring.DefineKeyspaceAsync(new("orders", 1, [FakeDatacenters.A])));
        Assert.Equal((reason, LateLogin.Problem), (refused.Reason, refused.Detail));
    }

    [Theory]
    [InlineData(true, ReplicaStatus.Denied)]
    [InlineData(false, "unreachable")]
    public async Task A_replica_is_reported_as_denied_only_if_the_login_has_been_refused(bool isFinal, string state)
    {
        login.IsFinal = isFinal;
        login.Ticket.SetResult(null);
        world.Status = static address =>
            Task.FromResult(new ReplicaStatus($"{address}", "", ReplicaStatus.Denied, "log in", "", 0, null, 0, 0, 0, 0));
        Assert.True(new TicketedLinks(world, login).TryGetLink(FakeDatacenters.A, out var link));
        Assert.True(link.TryGetGrain<IReplicaGrain>($"orders/0@{FakeDatacenters.A}", out var replica));

        var status = await replica.GetStatusAsync();

        Assert.Equal((state, LateLogin.Problem), (status.State, status.Detail));
    }

    [Fact]
    public async Task A_login_that_nobody_has_answered_is_no_final_refusal()
    {
        world.NotConnected.UnionWith(world.Datacenters);
        var tickets = new CertificateTickets(
            world, static () => throw new InvalidOperationException(), new FakeTimeProvider(), NullLogger<CertificateTickets>.Instance);
        Assert.Equal(new(null, "no datacenter is connected", IsFinal: false), await tickets.RenewAsync(null, default));
    }

    /// <summary>A login that ends when the test says so.</summary>
    private sealed class LateLogin : ITicketSource
    {
        public const string Problem = "the certificate has expired";

        public TaskCompletionSource<byte[]?> Ticket { get; } = new();

        public bool IsFinal { get; set; } = true;

        public byte[]? Current => Ticket.Task.IsCompletedSuccessfully ? Ticket.Task.Result : null;

        public ValueTask<byte[]?> GetAsync(CancellationToken cancellationToken) => new(Ticket.Task);

        public ValueTask<byte[]?> GetFirstAsync() => new(Ticket.Task);

        public ValueTask<Renewal> RenewAsync(byte[]? refused, CancellationToken cancellationToken) =>
            new(new Renewal(null, Problem, IsFinal));
    }
}
