using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Simulation.Availability;

/// <summary>Imitates <see cref="GatewayClient"/>: it pings one silo, and replaces a connection that has become silent.</summary>
internal sealed class ModelGateway
{
    private static readonly LinkOptions Options = new();

    private readonly AvailabilityWorld world;
    private readonly Machine owner;
    private readonly LeastRoundTrip least = new();
    private readonly SilenceWatch silence;
    private bool hasAnswered;

    public ModelGateway(AvailabilityWorld world, Machine owner, Silo silo)
    {
        this.world = world;
        this.owner = owner;
        Silo = silo;
        silence = new(owner);
        Connection = new(world, owner, silo.Machine, silence.NoteBytes);
        silo.Machine.Killed += () => owner.After(world.Plan.Layout.RoundTrip(owner.Site, silo.Machine.Site) / 2, Close);
        owner.After(world.Random.Between(TimeSpan.Zero, Options.PingInterval), () => world.Watch(PingAsync()));
    }

    public event Action? Disconnected;

    public Silo Silo { get; }

    /// <summary>True between silos of one Orleans cluster, whose connections MultiDc neither sees nor replaces.</summary>
    public bool IsWithinCluster => !owner.IsClient && (world.Plan.Layout.IsStretched || owner.Site == Silo.Machine.Site);

    public Connection Connection { get; private set; }

    public bool IsUp { get; private set; }

    public bool IsSteady => silence.IsSteady;

    public TimeSpan? RoundTripTime { get; private set; }

    public TimeSpan? Distance => least.Value;

    public SystemDescription? System { get; private set; }

    private async Task PingAsync()
    {
        while (!Silo.Machine.IsKilled && (owner.IsClient || owner.Site != Silo.Machine.Site))
        {
            var sentAt = world.Now;
            var next = Task.Delay(Options.PingInterval, owner);
            silence.NotePing();
            var ping = Connection.CallAsync(0, () => Task.FromResult(Silo.Describe())).WaitAsync(Connection.Lost);
            await WaitWhileBytesArriveAsync(ping);
            if (IsUp && !ping.IsCompleted)
            {
                silence.NoteTimeout(Distance);
            }

            if (IsUp != ping.IsCompletedSuccessfully)
            {
                IsUp = !IsUp;
                world.Log.Tell($"{owner}: gateway {Silo} is {(IsUp ? "up" : "down")}");
            }

            if (IsUp)
            {
                hasAnswered = true;
                System = await ping;
                var took = world.Now - sentAt;
                silence.NoteAnswer(Distance);
                least.Add(took);
                RoundTripTime = ((7 * (RoundTripTime ?? took)) + took) / 8;
            }
            else if (!IsWithinCluster && world.Now - Connection.LastHeard >= Options.RenewAfter)
            {
                Close();
            }

            await next;
        }
    }

    private async Task WaitWhileBytesArriveAsync(Task ping)
    {
        var left = Options.PingTimeout;
        while (!ping.IsCompleted && left.TotalMilliseconds >= 1)
        {
            await ping.WaitAsync(left, owner).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            left = Connection.LastHeard + Options.PingTimeout - world.Now;
        }
    }

    private void Close()
    {
        var closing = Connection;
        world.Note("ConnectionClosed", owner, Silo);
        world.Ledger.MayHaveLostMessages = true;
        IsUp = false;
        if (!Silo.Machine.IsKilled)
        {
            Connection = new(world, owner, Silo.Machine, silence.NoteBytes);
        }

        closing.Dispose();
        if (hasAnswered && !IsWithinCluster)
        {
            hasAnswered = false;
            Disconnected?.Invoke();
        }
    }
}
