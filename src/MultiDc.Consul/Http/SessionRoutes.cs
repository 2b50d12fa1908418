using System.Text.Json.Nodes;
using MultiDc.Access;
using MultiDc.Consul.Following;
using MultiDc.Consul.Kv;
using MultiDc.Consul.Sessions;

namespace MultiDc.Consul.Http;

/// <summary><c>/v1/session</c></summary>
internal sealed class SessionRoutes(Store store, Mirror mirror, BlockingQueries queries, LockReleaser releaser, Datacenters datacenters)
{
    public async Task<Reply> CreateAsync(ConsulRequest request)
    {
        RequireWriter(request);
        var (id, session) = (Guid.NewGuid(), Session.Of(await request.ReadJsonAsync(), datacenters.Local, request.Rights.User));
        if (!datacenters.All.Contains(session.Node, StringComparer.OrdinalIgnoreCase))
        {
            await mirror.CatchUpAsync();
            _ = Array.Find(mirror.Registry.All(), one => one.Registration.IsOn(datacenters.Local, session.Node))
                ?? throw RefusedException.Failed($"Missing node registration: there is no node \"{session.Node}\". Leave Node out");
        }

        await mirror.ReachAsync(0);
        if (!mirror.Sessions.HasRoomFor(session.User))
        {
            throw RefusedException.Failed(
                $"there is room for {SessionTable.MaxSessions} sessions, and for {SessionTable.MaxSessionsOfUser} of one user");
        }

        var written = await store.CommitAsync([], [session.Put(id), StoredKeys.RaiseVersion]);
        return Reply.Json(new JsonObject { ["ID"] = id }) with { Index = written.Revision.Value };
    }

    public async Task<Reply> RenewAsync(ConsulRequest request)
    {
        RequireWriter(request);
        if (await FindOwnAsync(request) is { } live)
        {
            var put = live.Session.Put(live.Id);
            if (await store.CommitAsync([Compare.Exists(put.Key)], [put]) is { Succeeded: true } renewed)
            {
                return Reply.Array([JsonOf(live)]) with { Index = renewed.Revision.Value };
            }
        }

        throw RefusedException.NotFound($"Session id '{request.Name}' not found");
    }

    public async Task<Reply> DestroyAsync(ConsulRequest request)
    {
        var revision = mirror.Revision;
        if (await FindOwnAsync(request) is { Id: var id })
        {
            var deletion = StoredKeys.Delete(StoredKeys.OfSession(id));
            revision = (await store.CommitAsync([], [deletion, StoredKeys.RaiseVersion])).Revision.Value;

            // It can lock nothing after this revision. So the mirror knows all its keys then.
            await mirror.ReachAsync(revision);
            await releaser.ReleaseAsync(mirror.Sessions.KeysHeldBy(id), request.Context.RequestAborted);
        }

        return Reply.Written(revision, true);
    }

    public Task<Reply> InfoAsync(ConsulRequest request)
    {
        var id = Session.ParseId(request.RequireName("session"));
        return ServeAsync(request, () => id is not null && mirror.Sessions.Find(id.Value) is { } live ? [live] : []);
    }

    public Task<Reply> ListAsync(ConsulRequest request) => ServeAsync(request, () => mirror.Sessions.All());

    public Task<Reply> ListOfNodeAsync(ConsulRequest request)
    {
        var node = request.RequireName("node name");
        return ServeAsync(
            request, () => mirror.Sessions.All().Where(live => live.Session.Node.Equals(node, StringComparison.OrdinalIgnoreCase)));
    }

    private void RequireWriter(ConsulRequest request)
    {
        if (!request.Rights.HasSome(AccessRight.Write))
        {
            throw RefusedException.Denied(
                $"user '{request.Rights.User}' may write nothing in keyspace '{store.Keyspace}', so the user needs no session");
        }
    }

    private Task<Reply> ServeAsync(ConsulRequest request, Func<IEnumerable<LiveSession>> find) =>
        queries.ServeAsync(request, [Topic.Sessions], () => mirror.Sessions.Index, () =>
        {
            LiveSession[] visible = [.. find().Where(live => live.Session.Allows(request.Rights, AccessRight.Read))];
            request.Memory.Take(visible.Length * 1024L);
            return Reply.Array(visible.OrderBy(static live => live.Id).Select(JsonOf));
        });

    // A session never changes. So the mirror is right if it has one, except that it may have ended.
    private async Task<LiveSession?> FindOwnAsync(ConsulRequest request)
    {
        if (Session.ParseId(request.RequireName("session")) is not { } id)
        {
            return null;
        }

        var live = mirror.Sessions.Find(id);
        if (live is null && (await store.GetAsync(StoredKeys.OfSession(id), ReadLevel.Linearizable)).Entry is { } entry
            && StoredJson.Read<Session>(entry.Value) is { } session)
        {
            live = new(id, session, entry.CreateRevision.Value);
        }

        live?.Session.RequireOwner(request.Rights);
        return live;
    }

    private static JsonObject JsonOf(LiveSession live) => new()
    {
        ["ID"] = live.Id,
        ["Name"] = live.Session.Name,
        ["Node"] = live.Session.Node,
        ["LockDelay"] = live.Session.LockDelay.Ticks * TimeSpan.NanosecondsPerTick,
        ["Behavior"] = live.Session.DeletesKeys ? "delete" : "release",
        ["TTL"] = live.Session.Ttl,
        ["NodeChecks"] = new JsonArray(),
        ["ServiceChecks"] = null,
        ["CreateIndex"] = live.CreateIndex,
        ["ModifyIndex"] = live.CreateIndex,
    };
}
