namespace MultiDc.Trials.Drills.Bank;

/// <summary>Opens the bank, causes the faults, takes a backup during each, and collects the evidence.</summary>
internal sealed class BankRun(BankOptions options, DrillStage stage)
{
    private const int RestoresAtOnce = 3;

    private static readonly TimeSpan MovePatience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan WorkPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(500);

    private readonly string keyspace = DrillSurroundings.PrefixOf(stage.StartedAt);
    private readonly IReadOnlyList<string> datacenters = stage.System.FullDatacenters;
    private readonly List<string> journals = [];
    private readonly List<string?> backups = [];
    private DrillProcess[] parts = [];
    private int kills;
    private string? backupFailure;

    public async Task<DrillReport> PlayAsync()
    {
        // The clerk makes no load, and is never killed.
        var clerk = StartPart(datacenters[0]);
        stage.Observers = datacenters.ToDictionary(static datacenter => datacenter, _ => clerk);
        await stage.UntilWholeAsync();
        await clerk.OrderAsync(new OpenAccountsOrder(BankOptions.Shards), stage.Stop);
        await stage.ObserveAsync(keyspace);
        parts = await Task.WhenAll(datacenters.Select((_, place) => StartClientsAsync(place)));
        stage.Tell($"keyspace '{keyspace}' has {BankOptions.Shards} shards, and clients work in {string.Join(", ", datacenters)}");
        await Task.WhenAll(stage.WaitAsync(options.FaultLength), BackUpAsync(datacenters[0]));
        for (var round = 0; round < options.Rounds; round++)
        {
            await PlayRoundAsync();
        }

        await stage.UntilWholeAsync();
        await BackUpAsync(datacenters[^1]);
        await UntilEnoughWorkAsync();
        await stage.OrderAllAsync(parts, static _ => new RestOrder());
        stage.Tell("all quiet; writing and reading every key, and restoring the backups");
        var held = await clerk.AskAsync(new FindHeldKeysOrder(), stage.Stop);
        var sums = new List<long?>();
        foreach (var some in backups.Select((folder, at) => (Folder: folder, Copy: $"{keyspace}-{at + 1}")).Chunk(RestoresAtOnce))
        {
            var restored = await Task.WhenAll(some.Select(backup => RestoreAsync(backup.Folder, backup.Copy)));
            foreach (var (backup, isRestored) in some.Zip(restored))
            {
                sums.Add(backup.Folder is null ? null : await SumOfCopyAsync(clerk, backup.Copy, isRestored));
            }
        }

        var report = new BankReport(options, [.. journals.SelectMany(BankJournal.Read)])
        {
            Faults = [.. stage.Faults.Select(static fault => fault.What)],
            Kills = kills,
            Backups = sums,
            BackupFailure = backupFailure,
            Unrestored = backups.Zip(sums).Count(static backup => backup is (not null, null)),
            LastSum = await clerk.AskAsync(new SumOrder(keyspace), stage.Stop),
            Held = held,
            Restarted = stage.Restarted,
        };
        if (options.HistoryFile is { } file)
        {
            using var journal = new BankJournal(file);
            report.History.ForEach(note => journal.Add(note));
        }

        await (report.Problems().Count == 0 ? stage.DropAsync(keyspace) : Task.CompletedTask);
        return report;
    }

    // Short faults on a slow machine leave too little for a verdict. If it stays too little, the report says so.
    private async Task UntilEnoughWorkAsync()
    {
        var startedAt = stage.Time.GetTimestamp();
        while (!BankReport.HasEnoughWork([.. journals.SelectMany(BankJournal.Read)]) && stage.Time.GetElapsedTime(startedAt) < WorkPatience)
        {
            await stage.WaitAsync(LookPause);
        }
    }

    private async Task PlayRoundAsync()
    {
        await BreakAsync((victim, view) => stage.KillDatacenterAsync(victim, view.LedBy(victim), options.FaultLength));
        if (stage.System.NearestRoundTripMs.Count > 0)
        {
            await BreakAsync((victim, view) => stage.CutOffAsync(victim, view.LedBy(victim), options.FaultLength));
        }

        if (datacenters.All(datacenter => stage.System.Silos[datacenter].Count > 1))
        {
            await BreakAsync(MoveAsync);
        }
    }

    private async Task BreakAsync(Func<string, ReplicaView, Task> fault)
    {
        var view = await stage.UntilWholeAsync();
        var victim = view.Leading(datacenters);
        await Task.WhenAll(fault(victim, view), BackUpAsync(datacenters.First(other => other != victim)), KillClientsAsync());
    }

    private async Task KillClientsAsync()
    {
        var place = kills++ % parts.Length;
        stage.Tell($"kill -9 of the clients in {datacenters[place]}");
        parts[place].Kill();
        parts[place] = await StartClientsAsync(place);
    }

    private Task MoveAsync(string datacenter, ReplicaView view)
    {
        var (from, shards) = view.LeadingSilo(datacenter);
        var to = stage.System.Silos[datacenter].First(silo => silo != from);
        return stage.FaultAsync($"leaders move from {from} to {to}", datacenter, shards, OrderAsync, TimeSpan.Zero, UntilMovedAsync);

        async Task OrderAsync()
        {
            foreach (var shard in shards)
            {
                string[] move = ["replica", "move", $"{stage.Keyspace}/{shard}@{datacenter}", $"{datacenter}/{to}"];
                _ = await TryAsync(datacenter, move) || await TryAsync(datacenter, move);
            }
        }

        async Task UntilMovedAsync()
        {
            var startedAt = stage.Time.GetTimestamp();
            while ((await stage.ViewAsync(datacenter)).On(from).Intersect(shards).Any())
            {
                await (stage.Time.GetElapsedTime(startedAt) < MovePatience
                    ? stage.WaitAsync(LookPause)
                    : throw new DrillFailedException($"replicas still move after {MovePatience.TotalMinutes:0} minutes"));
            }
        }
    }

    private DrillProcess StartPart(string datacenter)
    {
        journals.Add(stage.FileOf($"{journals.Count}.ndjson"));
        return stage.StartPart(datacenter, BankPart.Name, new BankSettings(journals.Count, journals[^1], options.IsHot));
    }

    private async Task<DrillProcess> StartClientsAsync(int place)
    {
        var part = StartPart(datacenters[place]);
        int[] tellers = [.. Enumerable.Range(1, options.Tellers).Where(one => one % datacenters.Count == place)];
        await part.OrderAsync(new StartBankOrder(options.Seed + (ulong)journals.Count, tellers), stage.Stop);
        return part;
    }

    private async Task BackUpAsync(string datacenter)
    {
        var folder = stage.FileOf($"backup-{backups.Count + 1}");
        var failure = await FindFailureAsync(datacenter, ["backup", "create", folder, "--keyspace", keyspace]);
        backupFailure ??= failure;
        backups.Add(failure is null ? folder : null);
    }

    private async Task<bool> RestoreAsync(string? folder, string copy) =>
        folder is not null && await TryAsync(datacenters[0], "backup", "restore", folder, "--keyspace", keyspace, "--as", copy);

    // A copy with a wrong sum stays, so that somebody can look at it.
    private async Task<long?> SumOfCopyAsync(DrillProcess clerk, string copy, bool isRestored)
    {
        var sum = isRestored ? await clerk.AskAsync(new SumOrder(copy), stage.Stop) : null;
        await (sum is null || sum == options.Sum ? stage.DropAsync(copy) : Task.CompletedTask);
        return sum;
    }

    private async Task<bool> TryAsync(string datacenter, params string[] command) => await FindFailureAsync(datacenter, command) is null;

    // A command may fail during a fault, or on a busy machine.
    private async Task<string?> FindFailureAsync(string datacenter, string[] command)
    {
        try
        {
            await stage.System.AskAsync(stage.Stop, ["multidc", datacenter, .. command, "--timeout", "60"]);
            return null;
        }
        catch (DrillFailedException exception)
        {
            var failure = exception.Message.ReplaceLineEndings(" ");
            stage.Tell(failure);
            return failure;
        }
    }
}
