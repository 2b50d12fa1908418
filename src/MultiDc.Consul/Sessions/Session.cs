using MultiDc.Access;

namespace MultiDc.Consul.Sessions;

/// <summary>A session. It ends when it is destroyed or not renewed, and belongs to no process.</summary>
/// <param name="Name">A name for people.</param>
/// <param name="Node">The node that the client has named, or else the datacenter.</param>
/// <param name="User">Whose it is. Empty if rights were not enforced.</param>
/// <param name="DeletesKeys">True if its keys are deleted when it ends. Otherwise they are released.</param>
/// <param name="LockDelay">How long nobody can lock its keys after its end.</param>
/// <param name="Ttl">As the client has written it. Empty: it lives until it is destroyed.</param>
internal sealed record Session(string Name, string Node, string User, bool DeletesKeys, TimeSpan LockDelay, string Ttl) : StoredRecord
{
    public static readonly TimeSpan MinTtl = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan MaxTtl = TimeSpan.FromHours(24);
    public static readonly TimeSpan MaxLockDelay = TimeSpan.FromSeconds(60);

    private const int MaxNameLength = 512;

    /// <summary>Reads the body of <c>session/create</c>.</summary>
    public static Session Of(JsonFields body, string defaultNode, string user)
    {
        var (name, ttl, behavior) = (body.Text("Name"), body.Text("TTL"), body.Text("Behavior"));
        var length = body.Duration("TTL") ?? TimeSpan.Zero;
        if (length != TimeSpan.Zero && (length < MinTtl || length > MaxTtl))
        {
            // Patroni looks for these first words.
            throw RefusedException.Failed($"Invalid Session TTL '{ttl}', must be between [1s=24h0m0s]");
        }

        var problem = behavior is not ("" or "release" or "delete") ? $"Invalid Behavior setting '{behavior}': use release or delete"
            : name.Length > MaxNameLength ? $"the Name of a session has at most {MaxNameLength} characters"
            : body.Has("ServiceChecks") || body.Texts("Checks").Concat(body.Texts("NodeChecks")).Any(static id => id != "serfHealth")
                ? "a session cannot depend on checks here. Give it a TTL"
            : null;
        var delay = body.DurationOrSeconds("LockDelay") ?? TimeSpan.FromSeconds(15);
        return problem is not null ? throw RefusedException.BadRequest(problem) : new(
            name, body.Text("Node") is { Length: > 0 } node ? node : defaultNode, user, behavior == "delete",
            delay < MaxLockDelay ? delay : MaxLockDelay, length == TimeSpan.Zero ? "" : ttl);
    }

    public static Guid? ParseId(string text) => Guid.TryParseExact(text, "D", out var id) && id != Guid.Empty ? id : null;

    /// <summary>Creates or renews it. It lives twice its TTL, because Consul's do, and Patroni asks for half of what it wants.</summary>
    public WriteOperation Put(Guid id) => GoDuration.Parse(Ttl) is { } ttl
        ? new ExpiringPutOperation(StoredKeys.Bytes(StoredKeys.OfSession(id)), StoredJson.Write(this), new(2 * ttl))
        : new PutOperation(StoredKeys.Bytes(StoredKeys.OfSession(id)), StoredJson.Write(this));

    /// <summary>A key shows the id of its holder to all who may read it. So the id alone must allow nothing.</summary>
    public bool Allows(Rights rights, AccessRight right) => rights.User == User || rights.Has(right, StoredKeys.Session);

    public void RequireOwner(Rights rights)
    {
        if (!Allows(rights, AccessRight.Write))
        {
            throw RefusedException.Denied($"the session does not belong to user '{rights.User}'");
        }
    }

    public override bool IsWellFormed() => LockDelay >= TimeSpan.Zero && LockDelay <= MaxLockDelay && !(GoDuration.Parse(Ttl) > MaxTtl);
}

/// <summary>That a session holds a key. It outlives the session, and says what must happen to the key then.</summary>
internal sealed record Hold(Guid Session, bool DeletesKey, TimeSpan LockDelay) : StoredRecord;
