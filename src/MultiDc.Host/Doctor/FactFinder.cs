using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Backup;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Connecting;
using MultiDc.CommandLine.Output;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Host.Running;
using MultiDc.Host.Silo;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Doctor;

/// <summary>
/// Asks the system and the services around it. Each question has a time limit. If there is no answer, the facts say so, and the other
/// questions are still asked.
/// </summary>
/// <param name="surroundings">The process.</param>
/// <param name="topology">Where the system is.</param>
/// <param name="limit">The time limit of each question.</param>
/// <param name="verbose">Whether to print the warnings of libraries.</param>
/// <param name="names">Looks the names of gateways up.</param>
internal sealed class FactFinder(
    Surroundings surroundings, MultiDcTopologyOptions topology, TimeSpan limit, bool verbose, INameResolver names)
{
    /// <summary>The checks that read the keys of applications.</summary>
    public const string KeyChecks = $"{Check.Applications}, {Check.Indexes}";

    private const string NoRing = "they need the list of keyspaces and their replicas, which could not be read";

    /// <summary>A datacenter with a degraded silo gets this part of the time limit, so that it cannot delay its own diagnosis.</summary>
    private const double PatienceWithDegraded = 0.2;

    /// <summary>A replica that has not applied by then what was committed before is behind.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>A gateway that does not answer by then is silent.</summary>
    private static readonly TimeSpan GatewayPatience = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<Unchecked> unknown = new();

    /// <summary>What the silo gets by <c>--set</c>, besides its file.</summary>
    public IReadOnlyList<KeyValuePair<string, string?>> Settings { get; init; } = [];

    /// <summary>For callers that use single facts. A diagnosis needs the applications and their indexes.</summary>
    public bool SkipsApplications { get; init; }

    /// <inheritdoc cref="SystemFacts.IsProduction"/>
    public bool IsProduction { get; init; }

    private TimeProvider Time => surroundings.Time;

    /// <param name="config">The file of <c>--config</c>. Null if there is none.</param>
    /// <param name="backups">The folder of backups. Null if it is not given.</param>
    /// <param name="backupAge">How old the newest backup may be.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<SystemFacts> FindAsync(string? config, string? backups, TimeSpan backupAge, CancellationToken cancellationToken)
    {
        var (redis, wrong, credential) = ReadSilo(config);
        var askedRedis = redis is null ? Task.FromResult<RedisFacts?>(null)
            : TryAsync(Check.Redis, () => RedisLook.ReadAsync(redis, topology.Datacenter, limit), cancellationToken);
        var askedBackups = backups is null ? Task.FromResult<BackupFacts?>(null)
            : TryAsync(Check.Backups, () => Task.Run(() => ReadBackups(backups, backupAge)), cancellationToken);
        var facts = await FindSystemAsync(credential, cancellationToken).ConfigureAwait(false);
        if (backups is null && facts.Silos.All(static silo => silo.Usage.Backups is null))
        {
            unknown.Enqueue(new(Check.Backups, "specify the backup folder with --backups"));
        }

        return facts with
        {
            At = Time.GetUtcNow(),
            AuthorityEnd = topology.Tls.CaFile is { Length: > 0 } file ? Authorities.Read(file).End : null,
            WrongSettings = wrong,
            IsProduction = IsProduction,
            IsOnLoopback = topology.Datacenters.SelectMany(static one => one.Gateways).All(IsLoopback),
            Redis = await askedRedis.ConfigureAwait(false),
            Backups = await askedBackups.ConfigureAwait(false),
            Unchecked = [.. unknown.Distinct().OrderBy(static one => one.Check, StringComparer.Ordinal)],
        };
    }

    /// <summary>Reads the configuration of a silo: the address of its Redis, what is wrong, and the credential of its key.</summary>
    private (string? Redis, IReadOnlyList<string> Wrong, SiloCredential? Credential) ReadSilo(string? config)
    {
        const string advice = "run this with the --config of a silo, once in each datacenter";
        var file = config is null ? null : ConfigurationFile.Read(config);
        if (file is null || (!file.GetSection("Silo").Exists() && Settings.Count == 0))
        {
            unknown.Enqueue(new(Check.Redis, advice));
            return (null, file is null ? [] : FindIdleSecurity(file), null);
        }

        try
        {
            // Passwords are often in the environment.
            var overridden = RunConfiguration.Override(new ConfigurationBuilder().Add(new NonEmptySettings(file)), Settings);
            var (options, silo) = SiloConfiguration.Read(overridden);
            SiloCredential? credential =
                options.SiloKey.Length > 0 ? SiloAuthenticator.CredentialOf(options.ClusterId, options.SiloKey) : null;
            if (silo.Clustering != SiloClustering.Redis)
            {
                return (null, [], credential);
            }

            if (topology.Datacenters.Any(one => one.Name != topology.Datacenter && one.Gateways.Count > 0))
            {
                unknown.Enqueue(new($"{Check.Redis} of other datacenters", advice));
            }

            return (silo.Redis, [], credential);
        }
        catch (OptionsValidationException exception)
        {
            return (null, [.. exception.Failures], null);
        }
    }

    // The file may be that of an application with a silo of its own.
    private static string[] FindIdleSecurity(IConfiguration file)
    {
        var options = new MultiDcOptions();
        var mistakes = SiloSettings.Bind(file.GetSection("MultiDc"), options, typeof(MultiDcClientOptions));
        SecurityRules.ApplyDefaults(options);
        return mistakes.Count > 0
            ? [.. mistakes.Where(static mistake => mistake.StartsWith("MultiDc:Access", StringComparison.OrdinalIgnoreCase))]
            : [.. SiloSecuritySettings.FindIdle(file, options, isShared: true)];
    }

    private static BackupFacts ReadBackups(string path, TimeSpan oldest)
    {
        try
        {
            var folder = new BackupFolder(path);
            return folder.List() is [.., var newest] && BackupManifest.Read(folder, newest) is var manifest
                ? new(path, manifest.From, [.. manifest.Keyspaces.Select(static one => one.Settings.Name)], oldest)
                {
                    ClusterId = manifest.ClusterId,
                }
                : new(path, null, [], oldest);
        }
        catch (Exception exception) when (exception is BackupException or BackupDamagedException)
        {
            return new(path, null, [], oldest) { Damage = exception.Message };
        }
    }

    private async Task<SystemFacts> FindSystemAsync(SiloCredential? credential, CancellationToken cancellationToken)
    {
        ClientConnection connection;
        try
        {
            connection = await surroundings.Connect(
                topology, new(limit, verbose, static _ => { }), cancellationToken).ConfigureAwait(false);
        }
        catch (CommandException exception) when (exception.ExitCode == ExitCode.Unavailable)
        {
            var gateways = topology.Datacenters.SelectMany(
                static one => one.Gateways, static (one, gateway) => (new DatacenterId(one.Name), gateway));
            var silent = await DescribeAsync(gateways, cancellationToken).ConfigureAwait(false);
            return new()
            {
                At = Time.GetUtcNow(),
                Silence = Sentence(exception.Message),
                SilentGateways = [.. silent.Where(static one => one.NameProblem is not null)],
            };
        }

        await using var closing = connection.ConfigureAwait(false);
        var work = new ClientWork(connection.Client, new JsonResultWriter(TextWriter.Null), limit, limit, connection.Links);
        using var watch = new GatewayWatch();
        var connectedAt = Time.GetTimestamp();
        var earlier = await AskReplicasAsync(work, cancellationToken).ConfigureAwait(false);
        var pause = Task.Delay(Pause, Time, cancellationToken);
        var degraded = SlowSilos.Find(earlier ?? []).Where(static one => !one.IsRecovering)
            .Select(static one => one.Datacenter).ToHashSet();

        // The connections to far datacenters take longer than the first one. Who is asked before he is reached would be called silent.
        var waitingSince = degraded.Count > 0 ? connectedAt : Time.GetTimestamp();
        var silentGateways = await FindSilentGatewaysAsync(watch, waitingSince, cancellationToken).ConfigureAwait(false);
        var links = work.Links;
        IReadOnlyList<DatacenterId> datacenters = links?.Datacenters ?? [];
        var asked = await Task.WhenAll(datacenters.Order().Select(name =>
            AskAsync(work, name, degraded.Contains(name) ? limit * PatienceWithDegraded : limit, cancellationToken))).ConfigureAwait(false);
        await pause.ConfigureAwait(false);
        var replicas = await AskReplicasAsync(work, cancellationToken).ConfigureAwait(false) ?? earlier ?? [];

        // Without this, shards that nobody has asked would be called stopped.
        var isComplete = replicas.All(static one => one.Replica != ReplicaStatus.Others);
        var ring = await TryAsync(
            Check.Copies, async () => (isComplete ? await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false) : null)
                ?? throw new InvalidOperationException("no datacenter returned the keyspaces"), cancellationToken).ConfigureAwait(false);
        var at = Time.GetUtcNow();
        IReadOnlyList<ApplicationFacts> applications = [];
        if (ring is null || earlier is null)
        {
            unknown.Enqueue(new($"{Check.Copies}, {Check.Latency}, {Check.Leaders} and {Check.Shards}", NoRing));
        }

        if (!SkipsApplications)
        {
            applications = await FindApplicationsAsync(work.Client, ring, replicas, cancellationToken).ConfigureAwait(false);
        }

        var indexes = await new IndexFinder(work.Client, limit, Time).FindAsync(applications, cancellationToken).ConfigureAwait(false);
        foreach (var skipped in indexes.Unchecked)
        {
            unknown.Enqueue(skipped with { HasFailed = IsProduction });
        }

        return new()
        {
            At = at,
            Ring = earlier is null ? null : ring,
            Applications = applications,
            Indexes = indexes.Found,
            Tokens = await FindTokensAsync(links, ring, replicas, cancellationToken).ConfigureAwait(false),
            Earlier = earlier ?? [],
            Replicas = replicas,
            Datacenters = [.. asked.Select(static one => one.Datacenter)],
            Silos = [.. asked.SelectMany(static one => one.Silos)],
            SilentGateways = [.. silentGateways.Select(one => one with { Refusal = FindRefusal(links, one) })],
            HasChangedKey = credential is { } next && await IsChangedKeyAsync(links, next, cancellationToken).ConfigureAwait(false),
        };
    }

    private static bool IsLoopback(string gateway) => TopologyValidation.TryParseGateway(gateway, out var host, out _)
        && (host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address)));

    // Without --production, this check is only advice, so its failure must neither change the exit code nor delay a diagnosis.
    private async Task<IReadOnlyList<ApplicationFacts>> FindApplicationsAsync(
        IMultiDcClient client, RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas, CancellationToken cancellationToken)
    {
        if (ring is null)
        {
            NoteSkipped(NoRing);
            return [];
        }

        if (IsInTrouble(replicas) && !IsProduction)
        {
            NoteSkipped("they are checked while all replicas are healthy, or with --production");
            return [];
        }

        foreach (var closed in ring.Keyspaces.Where(static one => one.IsRestoring))
        {
            NoteSkipped($"keyspace {closed.Name} is being restored, so only the other keyspaces are checked");
        }

        using var timeout = new CancellationTokenSource(limit, Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            var survey = await ApplicationFinder.FindAsync(client, ring, stop.Token).ConfigureAwait(false);
            if (survey.Unreadable.Count > 0)
            {
                var names = Examination.Name([.. survey.Unreadable.Select(static one => one.Name)]);
                NoteSkipped($"this user may not read {names}. Use an administrator's certificate, with --identity");
            }

            return survey.Found;
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
        {
            NoteSkipped(timeout.IsCancellationRequested ? $"no answer within {limit.TotalSeconds:0.###} s" : exception.Message);
            return [];
        }

        void NoteSkipped(string reason) => unknown.Enqueue(new(KeyChecks, reason) { HasFailed = IsProduction });
    }

    private static bool IsInTrouble(IReadOnlyList<ReplicaStatus> replicas) =>
        SlowSilos.Find(replicas).Length > 0 || replicas.Any(static one => one.State == "unreachable");

    private async Task<TokenFacts?> FindTokensAsync(
        IDatacenterLinks? links, RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas, CancellationToken cancellationToken)
    {
        const string check = $"{Check.Access} (tokens)";

        // Tokens apply only where permissions are enforced.
        var link = links?.Datacenters.Select(name => links.TryGetLink(name, out var found) ? found : null).FirstOrDefault(Enforces);
        if (link is null)
        {
            return null;
        }

        if (ring is null)
        {
            unknown.Enqueue(new(check, NoRing));
            return null;
        }

        if (IsInTrouble(replicas) && !IsProduction)
        {
            unknown.Enqueue(new(check, "they are checked while all replicas are healthy, or with --production"));
            return null;
        }

        return await TryAsync(check, ReadAsync, cancellationToken).ConfigureAwait(false);

        static bool Enforces(IDatacenterLink? link) =>
            link is { IsUp: true, System.Silos: { IsDefault: false } silos } && silos.Any(static silo => silo.Access == "Enforce");

        async Task<TokenFacts> ReadAsync()
        {
            var key = link.Datacenter.Value;
            if (!link.TryGetGrain<IAccessGrain>(key, out var access) || !link.TryGetGrain<ITokenGrain>(key, out var tokens))
            {
                throw new InvalidOperationException("this machine cannot reach any gateway");
            }

            // Asking without the permission would be logged as a refusal.
            var caller = await access.DescribeCallerAsync().ConfigureAwait(false);
            if (!caller.IsAdministrator && !new AccessRecord(0, caller.Roles).HasAdministrator)
            {
                unknown.Enqueue(new(check, "use an administrator's certificate, with --identity"));
                return new([], [], []);
            }

            var all = await tokens.GetTokensAsync().ConfigureAwait(false);
            var roles = await access.GetRolesAsync().ConfigureAwait(false);
            return (all.Failure ?? roles.Failure) is { } failure
                ? throw new InvalidOperationException(DetailOf(failure))
                : new(all.Tokens, roles.Administrators, roles.Roles);
        }
    }

    // A silo reads its key only when it starts, so it cannot notice itself that its configuration now has another one.
    private async Task<bool> IsChangedKeyAsync(IDatacenterLinks? links, SiloCredential configured, CancellationToken cancellationToken)
    {
        var own = new DatacenterId(topology.Datacenter);
        if (links is null || !links.TryGetLink(own, out var link) || link.Direct is not RemoteClusterLink { IsUp: true } remote)
        {
            return false;
        }

        var challenge = Guid.NewGuid();
        var proof = await TryAsync(
            $"{Check.Links} (the configured SiloKey)",
            async () => remote.TryGetGrain<IHomeRegisterGrain>(own.Value, out var silo)
                ? (await silo.ProveAsync(challenge).ConfigureAwait(false)).ToArray()
                : throw new InvalidOperationException("this machine cannot reach any gateway there"),
            cancellationToken).ConfigureAwait(false);
        return proof is not null && !SiloAuthenticator.ProofOf(configured, own, challenge).Span.SequenceEqual(proof);
    }

    private static string? FindRefusal(IDatacenterLinks? links, SilentGateway silent) =>
        links is not null && links.TryGetLink(silent.Datacenter, out var link) && link.Direct is RemoteClusterLink remote
            ? remote.Clients.FirstOrDefault(client => client.Gateway == silent.Gateway)?.Refusal
            : null;

    private Task<IReadOnlyList<ReplicaStatus>?> AskReplicasAsync(ClientWork work, CancellationToken cancellationToken) => TryAsync(
        $"{Check.Survival}, {Check.Replicas} and {Check.Leaders}",
        async () =>
        {
            var replicas = await work.Client.GetStatusAsync(cancellationToken).ConfigureAwait(false);
            return replicas.FirstOrDefault(static one => one.State == ReplicaStatus.Denied) is { } denied
                ? throw new UnauthorizedAccessException(denied.Detail) : replicas;
        },
        cancellationToken);

    private async Task<(DatacenterFacts Datacenter, IReadOnlyList<SiloFacts> Silos)> AskAsync(
        ClientWork work, DatacenterId name, TimeSpan patience, CancellationToken cancellationToken)
    {
        if (!work.Links!.TryGetLink(name, out var link) || !link.IsUp)
        {
            return (new(name, false, link?.Trouble) { Starvation = link?.System?.Starvation }, []);
        }

        var balance = TryAsync(
            $"{Check.Balance} of {name}", patience, async () =>
            {
                var report = await OperatorRequest.GetBalance(name).SendAsync(work, cancellationToken).ConfigureAwait(false);
                return report.Failure is { } failure ? throw new InvalidOperationException(DetailOf(failure)) : report;
            },
            cancellationToken);
        var silos = TryAsync<IReadOnlyList<SiloFacts>>(
            $"{Check.Machines}, {Check.Clocks}, {Check.Releases} and {Check.Certificates} of {name}", patience, async () =>
            {
                if (!link.TryGetGrain<IUsageGrain>(name.Value, out var grain))
                {
                    throw new InvalidOperationException(topology.Datacenters.Any(one => one.Name == name.Value)
                        ? "this machine cannot reach any gateway there"
                        : $"this command knows no gateway of {name}. Add one to --config, or with --gateway {name}=host:port");
                }

                var askedAt = Time.GetUtcNow();
                var usages = await grain.GetUsageAsync().ConfigureAwait(false);
                var answeredAt = Time.GetUtcNow();
                return [.. usages.Select(usage => new SiloFacts(name, usage, askedAt, answeredAt))];
            },
            cancellationToken);
        return (
            new(name, true) { System = link.System, Distance = link.Distance, Balance = await balance.ConfigureAwait(false) },
            await silos.ConfigureAwait(false) ?? []);
    }

    private async Task<IReadOnlyList<SilentGateway>> FindSilentGatewaysAsync(
        GatewayWatch watch, long startedAt, CancellationToken cancellationToken)
    {
        while (true)
        {
            var silent = watch.FindSilent(topology);
            if (silent.Count == 0 || Time.GetElapsedTime(startedAt) >= GatewayPatience)
            {
                return await DescribeAsync(silent, cancellationToken).ConfigureAwait(false);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(50), Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<SilentGateway[]> DescribeAsync(
        IEnumerable<(DatacenterId Datacenter, string Gateway)> gateways, CancellationToken cancellationToken) =>
        await Task.WhenAll(gateways.Select(async one =>
        {
            string? problem = null;
            try
            {
                if (TopologyValidation.TryParseGateway(one.Gateway, out var host, out _))
                {
                    await names.ResolveAsync(host).WaitAsync(limit, Time, cancellationToken).ConfigureAwait(false);
                }
            }
            catch (Exception exception) when (exception is SocketException or TimeoutException)
            {
                problem = exception is TimeoutException ? "no name server answers" : exception.Message;
            }

            return new SilentGateway(one.Datacenter, one.Gateway, problem);
        })).ConfigureAwait(false);

    private Task<T?> TryAsync<T>(string check, Func<Task<T>> ask, CancellationToken cancellationToken)
        where T : class => TryAsync(check, limit, ask, cancellationToken);

    /// <summary>Returns null if there is no answer, and remembers why.</summary>
    private async Task<T?> TryAsync<T>(string check, TimeSpan patience, Func<Task<T>> ask, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await ask().WaitAsync(patience, Time, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reason = exception switch
            {
                TimeoutException => $"no answer within {patience.TotalSeconds:0.###} s",

                // Orleans does not know the grain there yet.
                ArgumentException => "the silos are not ready",
                _ => exception.Message.Split('\n', 2)[0].TrimEnd(),
            };
            unknown.Enqueue(new(check, reason) { HasFailed = true });
            return null;
        }
    }

    private static string DetailOf(WriteResult failure) => failure switch
    {
        Rejected rejected => rejected.Detail,
        Unknown unclear => unclear.Detail,
        _ => failure.ToString(),
    };

    private static string Sentence(string text) => text.Length == 0 ? text : char.ToUpperInvariant(text[0]) + text[1..];
}
