using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;
using MultiDc.OrleansStreams.Tests.Clusters;
using MultiDc.OrleansStreams.Tests.Deployments;

namespace MultiDc.OrleansStreams.Tests.Programs;

/// <summary>
/// The grain calls that one seed generates: two accounts pay one wallet, and misbehave in every way. The checks compare what the accounts
/// have stored with what the wallet has stored. The seed fixes the program, but not the timing of real silos.
/// </summary>
internal sealed class GrainProgram(DeploymentWorld world, ulong seed)
{
    private const int Steps = 12;

    private static readonly string[] Callers = ["eu", "us"];

    private readonly Random random = new(unchecked((int)(seed ^ (seed >> 32))));
    private readonly string payee = $"any/{seed}";
    private readonly List<Transfer> transfers = [];

    private TestStream Payments => new(world, "patient") { Space = Wallet.Space, Key = payee };

    private TestStream News => new(world, "hasty") { Space = Forgetful.Space, Key = payee };

    public async Task RunAsync()
    {
        await world.RetryAsync(() => News.AddListenerAsync("us"));
        var calls = new List<Task>();
        for (var step = 0; step < Steps; step++)
        {
            calls.Add(random.Next(6) == 0 ? Record.ExceptionAsync(world.Grain<IForgetful>(Pick(Callers), payee).VisitAsync) : PayAsync());
            await Task.Delay(random.Next(3) == 0 ? 0 : random.Next(1200));
        }

        await Task.WhenAll(calls);
    }

    /// <summary>Publishes whatever failed calls have left behind. Call it when no call can be running any more.</summary>
    public async Task<Payment[]> SaveAccountsAsync()
    {
        Payment[] plain = [], reentrant = [];
        await world.RetryAsync(async () => plain = await AccountOf("eu", isReentrant: false).SaveAsync());
        await world.RetryAsync(async () => reentrant = await AccountOf("eu", isReentrant: true).SaveAsync());
        return [.. plain, .. reentrant];
    }

    /// <summary>Returns the violations. Call it when the streams have no work left.</summary>
    public async Task<List<string>> CheckAsync(Payment[] debited, string worker)
    {
        Payment[] credited = [];
        await world.RetryAsync(async () => credited = await world.Grain<IWallet>(worker, payee).ListAsync());
        var entries = await world.Keyspace.ScanAsync(TestStream.Keys.ParkedOf(Payments.Tag)).ToArrayAsync();
        var parked = Array.ConvertAll(entries, entry => News.ProviderIn("eu").Codec.ItemOf<Payment>(EventValue.EventsOf(entry)[0]));
        var problems = new List<string>();

        // An event can be handled, and then be parked when it arrives again as the first one of a delivery.
        if (!Ids(debited).SequenceEqual(Ids([.. credited, .. parked.Except(credited)])))
        {
            problems.Add($"MoneyIsConserved: debited {List(debited)}, credited {List(credited)}, parked {List(parked)}");
        }

        var failed = transfers.Where(static one => one.Failure is FailurePoint.BeforeEvents or FailurePoint.AfterChange);
        if (failed.Select(static one => one.Payment).Intersect(debited).ToArray() is [_, ..] stored)
        {
            problems.Add($"FailedCallsStoreNothing: {List(stored)}");
        }

        if (Array.FindAll(parked, static one => one.Fate < Fate.AlwaysFails) is [_, ..] innocent)
        {
            problems.Add($"OnlyPoisonIsParked: {List(innocent)}: {EventValue.HeaderOf<ParkedHeader>(entries[0]).Error}");
        }

        if (world.Journal[$"{payee}/reports"].Distinct().Count() != parked.Length)
        {
            problems.Add($"ParkedIsReported: parked {List(parked)}, but told: {string.Join(' ', world.Journal[$"{payee}/reports"])}");
        }

        var heard = world.Journal[payee];
        if (!heard.Contains(nameof(DataNotAvailableException)) && debited.Any(one => !heard.Contains($"{one.Id} in us")))
        {
            problems.Add($"DeliveredOrReported: debited {List(debited)}, but the listener heard {string.Join(", ", heard)}");
        }

        return problems.ConvertAll(problem => $"seed {seed}: {problem}");
    }

    private static IEnumerable<int> Ids(Payment[] payments) => payments.Select(static one => one.Id).Order();

    private static string List(Payment[] payments) => $"[{string.Join(", ", payments.Select(static one => $"{one.Id}:{one.Fate}"))}]";

    private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];

    private IAccount AccountOf(string caller, bool isReentrant) =>
        isReentrant ? world.Grain<IReentrantAccount>(caller, payee) : world.Grain<IPlainAccount>(caller, payee);

    // The stored states decide what has happened, so the caller may ignore every exception.
    private Task<Exception?> PayAsync()
    {
        var fate = random.Next(2) == 0 ? Fate.Handled : Pick(Enum.GetValues<Fate>());
        var failure = random.Next(2) == 0 ? FailurePoint.None : Pick(Enum.GetValues<FailurePoint>());
        var entry = random.Next(10) == 0 ? Entry.SlowMethod : Pick(Entry.Method, Entry.Method, Entry.Timer);
        var transfer = new Transfer(
            new(transfers.Count, random.Next(1, 100), fate), payee, entry, failure, random.Next(2) == 0, random.Next(4) == 0);
        transfers.Add(transfer);
        var account = AccountOf(Pick(Callers), random.Next(2) == 0);
        return Record.ExceptionAsync(() => account.PayAsync(transfer));
    }
}
