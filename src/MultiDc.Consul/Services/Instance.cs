using System.Collections.Immutable;

namespace MultiDc.Consul.Services;

/// <summary>A check with its present status.</summary>
/// <param name="Owner">The instance or node that has it.</param>
/// <param name="Definition">The check.</param>
/// <param name="Result">Its result. Null if it has none, or none that still counts.</param>
internal sealed record CheckState(Instance Owner, CheckDefinition Definition, CheckResult? Result)
{
    public CheckStatus Status => Result?.Status ?? CheckStatus.Critical;

    public string NodeName => Definition.Host ?? Owner.Registration.NodeName;

    public string Output => Result is not null ? CheckResult.Cut(Result.Output, Definition.MaxOutputLength) : Definition.Kind switch
    {
        CheckKind.Ttl => "TTL expired, or never began",
        CheckKind.External => "",
        _ => $"no result from datacenter {Owner.Registration.Datacenter}",
    };
}

/// <summary>A registration with the results of its checks, as a process knows them.</summary>
/// <param name="Registration">The registration.</param>
/// <param name="Stored">Its entry.</param>
/// <param name="Results">The results, by the ids of their checks.</param>
/// <param name="StatusIndex">The revision at which the registration or the status of a check last changed, or a later one.</param>
internal sealed record Instance(
    Registration Registration, KeyValueEntry Stored, ImmutableDictionary<string, CheckResult> Results, ulong StatusIndex)
{
    public string Key { get; } = Registration.Key;

    /// <summary>The gateway that had heard the last report which has expired. Null if this process has not seen that.</summary>
    public string? LastGateway { get; init; }

    /// <summary>The worst status of its own checks.</summary>
    public CheckStatus Status => Checks().Select(static check => check.Status).DefaultIfEmpty().Max();

    /// <summary>The condition that the registration is still this one. Applications write the same one again and again.</summary>
    public Compare Unchanged => Compare.ValueEquals(Stored.Key, Stored.Value);

    /// <summary>Maintenance is a result without a check, so a new registration does not end it.</summary>
    public static string MaintenanceId(Registration registration) => $"_service_maintenance:{registration.Id}";

    public IEnumerable<CheckState> Checks()
    {
        var checks = Registration.Checks.Select(check => new CheckState(this, check, Results.GetValueOrDefault(check.Id)));
        var id = MaintenanceId(Registration);
        return !Results.TryGetValue(id, out var reason) ? checks : checks.Append(new(
            this, new(id, "Service Maintenance Mode", CheckKind.External) { Notes = reason.Output }, new(CheckStatus.Critical, "")));
    }

    /// <summary>Deletes it with all results.</summary>
    public IEnumerable<WriteOperation> Deletions() =>
        Registration.Checks.Select(static check => check.Id).Append(MaintenanceId(Registration))
        .Select(id => StoredKeys.OfResult(Key, id)).Append(Key).Select(StoredKeys.Delete);
}
