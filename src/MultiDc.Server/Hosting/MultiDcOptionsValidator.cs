using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Hosting;

/// <summary>Rejects options that are not valid, and lists all problems.</summary>
internal sealed class MultiDcOptionsValidator : IValidateOptions<MultiDcOptions>
{
    public ValidateOptionsResult Validate(string? name, MultiDcOptions options)
    {
        var now = TimeProvider.System.GetUtcNow();
        var problems = TopologyValidation.Problems(options)
            .Concat(options.Datacenters.Index().Where(static one => string.IsNullOrEmpty(one.Item.Name))
                .Select(static one => $"MultiDc:Datacenters:{one.Index}:Name is empty"))
            .Concat(options.Tls.Problems(options.Tls.DemandOfSilo(options.Datacenter), now))
            .Concat(Problems(options))
            .Concat(SecurityRules.FindProblemsOfTls(options))
            .Select(static problem => $"MultiDc options: {problem}").ToArray();
        return problems.Length == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(problems);
    }

    private static IEnumerable<string> Problems(MultiDcOptions options)
    {
        if (options.SiloKey.Length < SiloAuthenticator.MinKeyLength && (options.Datacenters.Count > 1 || options.SiloKey.Length > 0))
        {
            // Do not print the key itself.
            yield return $"SiloKey has {options.SiloKey.Length} characters. It needs at least {SiloAuthenticator.MinKeyLength}, "
                + "and must be the same on all silos. Create one with 'openssl rand -hex 32'";
        }

        foreach (var problem in AccessProblems(options))
        {
            yield return problem;
        }

        foreach (var keyspace in options.Keyspaces)
        {
            if (new KeyspaceDescriptor(keyspace.Name, keyspace.ShardCount, [default]).DescribeProblem() is { } problem)
            {
                yield return problem;
            }
            else if (Names.IsSystemKeyspace(keyspace.Name))
            {
                yield return $"keyspace '{keyspace.Name}': names that begin with 'multidc.' are reserved";
            }
        }

        foreach (var twice in options.Keyspaces.GroupBy(static k => k.Name).Where(static g => g.Count() > 1))
        {
            yield return $"keyspace '{twice.Key}' is listed {twice.Count()} times";
        }

        if (options.Weight is < 1 or > 16)
        {
            yield return $"Weight {options.Weight} must be between 1 and 16";
        }

        if (options.TickInterval < TimeSpan.FromMilliseconds(1) || options.TickInterval > TimeSpan.FromSeconds(10))
        {
            yield return $"TickInterval {options.TickInterval} must be between 1 ms and 10 s";
        }

        if (options.HeartbeatTicks < 1 || options.ElectionTimeoutTicks < 5 * options.HeartbeatTicks)
        {
            yield return $"ElectionTimeoutTicks {options.ElectionTimeoutTicks} must be at least five times "
                + $"HeartbeatTicks {options.HeartbeatTicks}, which must be at least 1";
        }

        if (options.QuiesceAfterTicks != 0 && options.QuiesceAfterTicks < options.ElectionTimeoutTicks)
        {
            yield return $"QuiesceAfterTicks {options.QuiesceAfterTicks} must be 0 or at least ElectionTimeoutTicks {options.ElectionTimeoutTicks}";
        }

        var known = options.Datacenters.Select(static d => d.Name).ToArray();
        foreach (var unknown in options.PreferredLeaderDatacenters.Where(name => !known.Contains(name)))
        {
            yield return $"PreferredLeaderDatacenters: '{unknown}' is not one of this system's datacenters: {string.Join(", ", known)}";
        }

        foreach (var witness in options.PreferredLeaderDatacenters.Where(name => options.Datacenters.Any(d => d.Name == name && d.Witness)))
        {
            yield return $"PreferredLeaderDatacenters: '{witness}' is a witness, which never leads";
        }

        foreach (var twice in options.PreferredLeaderDatacenters.GroupBy(static name => name).Where(static g => g.Count() > 1))
        {
            yield return $"PreferredLeaderDatacenters: '{twice.Key}' is listed {twice.Count()} times";
        }

        foreach (var problem in options.LeaderLeases ? LeaseProblems(options) : [])
        {
            yield return problem;
        }

        if (options.PumpThreads is < 1 or > 64)
        {
            yield return $"PumpThreads {options.PumpThreads} must be between 1 and 64";
        }

        if (options.RingRefreshPeriod < TimeSpan.FromMilliseconds(50))
        {
            yield return $"RingRefreshPeriod {options.RingRefreshPeriod} must be at least 50 ms";
        }

        if (options.FoundingDelay < TimeSpan.Zero || options.FoundingDelay > TimeSpan.FromSeconds(20))
        {
            yield return $"FoundingDelay {options.FoundingDelay} must be between zero and 20 s";
        }

        if (options.MemoryLimitBytes != 0 && options.Memory.Problem is { } misfit)
        {
            yield return $"MemoryLimitBytes {options.MemoryLimitBytes} {misfit}";
        }

        if (options.WatchHistoryBytesPerReplica is < 0 or > 1L << 40)
        {
            yield return $"WatchHistoryBytesPerReplica {options.WatchHistoryBytesPerReplica} must be between 0 and 1 TiB";
        }

        if (options.WatchHistoryBytes is < 0 or > 1L << 40)
        {
            yield return $"WatchHistoryBytes {options.WatchHistoryBytes} must be between 0 and 1 TiB";
        }

        if (options.LogMemoryBytes < LogBudget.LeastBytes)
        {
            yield return $"LogMemoryBytes {options.LogMemoryBytes} must be at least {LogBudget.LeastBytes} (16 MiB)";
        }

        if (options.Sizes.CacheBytes is < 8 << 20 or > 1L << 40)
        {
            yield return $"StoreCacheBytes {options.Sizes.CacheBytes} must be between 8388608 (8 MiB) and 1 TiB";
        }

        if (options.BacklogBytes < 0)
        {
            yield return $"BacklogBytes {options.BacklogBytes} must not be negative";
        }

        if (options.RefillLogBytes is < 0 or > 1L << 40)
        {
            yield return $"RefillLogBytes {options.RefillLogBytes} must be between 0 and 1 TiB";
        }

        if (options.StoreReserveBytes is not 0 and (< 16 << 20 or > 1L << 40))
        {
            yield return $"StoreReserveBytes {options.StoreReserveBytes} must be 0, or between 16777216 (16 MiB) and 1 TiB";
        }

        if (options.RefillBytesPerSecond is < RefillRate.Least or > RefillRate.Most)
        {
            yield return $"RefillBytesPerSecond {options.RefillBytesPerSecond} must be between 65536 (64 KiB) and 1 TiB";
        }

        if (options.MaxWaitingWatchers < 1)
        {
            yield return $"MaxWaitingWatchers {options.MaxWaitingWatchers} must be at least 1";
        }

        if (options.UnsafeSecondActivationPeriod != TimeSpan.Zero && options.UnsafeSecondActivationPeriod < TimeSpan.FromMilliseconds(50))
        {
            yield return $"UnsafeSecondActivationPeriod {options.UnsafeSecondActivationPeriod} must be zero or at least 50 ms";
        }
    }

    private static IEnumerable<string> AccessProblems(MultiDcOptions options)
    {
        if (!Enum.IsDefined(options.Access.Mode))
        {
            yield return $"Access:Mode {options.Access.Mode} must be Off, Report or Enforce";
        }

        if (options.Access.Mode != AccessMode.Off && options.SiloKey.Length == 0)
        {
            yield return $"Access:Mode {options.Access.Mode} needs a SiloKey, with which silos sign the tickets of users. "
                + "Create one with 'openssl rand -hex 32'";
        }

        foreach (var problem in options.Access.Administrators.Select(static name => AccessRole.DescribeUserProblem(name)).OfType<string>())
        {
            yield return $"Access:Administrators: {problem}";
        }

        if (options.Access.Administrators.Contains(AccessRole.Everybody))
        {
            yield return $"Access:Administrators: '{AccessRole.Everybody}' would let every user do everything. List their names";
        }
    }

    private static IEnumerable<string> LeaseProblems(MultiDcOptions options)
    {
        if (options.LeaseMaxDriftPpm is < 1 or > 100_000)
        {
            yield return $"LeaseMaxDriftPpm {options.LeaseMaxDriftPpm} must be between 1 and 100000";
        }

        // This is half of the time for which followers promise not to vote. See LeaseOptions for the two ticks, and for the drift, which
        // takes at most a tenth.
        var most = options.TickInterval * Math.Max(0, options.ElectionTimeoutTicks - 2) / 2;
        if (options.LeaseMargin < TimeSpan.Zero || options.LeaseMargin > most)
        {
            yield return $"LeaseMargin {options.LeaseMargin} must be between 0 and {most}, half of (ElectionTimeoutTicks - 2) ticks";
        }

        if (options.TickInterval * options.ElectionTimeoutTicks > TimeSpan.FromHours(1))
        {
            yield return "LeaderLeases need an election timeout of at most an hour";
        }
    }
}
