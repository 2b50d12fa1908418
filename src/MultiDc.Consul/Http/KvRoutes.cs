using System.Text.Json;
using MultiDc.Access;
using MultiDc.Consul.Following;
using MultiDc.Consul.Kv;

namespace MultiDc.Consul.Http;

/// <summary><c>/v1/kv</c> and <c>/v1/txn</c></summary>
internal sealed class KvRoutes(Store store, Mirror mirror, BlockingQueries queries, SharedLists lists)
{
    private static readonly Reply Absent = new(404, null);

    private readonly KvWriter writer = new(store);

    public Task<Reply> GetAsync(ConsulRequest request) =>
        request.Has("recurse") || request.Has("keys") ? ListAsync(request) : GetOneAsync(request);

    public async Task<Reply> PutAsync(ConsulRequest request)
    {
        var key = KvOperation.RequireKey(request.Name, isPrefix: false);
        var verb = OneOf(request, "cas", "acquire", "release") switch
        {
            "cas" => KvVerb.Cas,
            "acquire" => KvVerb.Lock,
            "release" => KvVerb.Unlock,
            _ => KvVerb.Set,
        };
        request.Rights.Require(AccessRight.Write, StoredKeys.Kv + key);
        return await RunOneAsync(request, new(verb, key)
        {
            Flags = request.Number("flags") ?? 0,
            Index = request.Number("cas") ?? 0,
            Session = request.Text(verb == KvVerb.Lock ? "acquire" : "release"),
            Value = await request.ReadBodyAsync(),
        });
    }

    public async Task<Reply> DeleteAsync(ConsulRequest request)
    {
        var flag = OneOf(request, "recurse", "cas");
        var key = KvOperation.RequireKey(request.Name, isPrefix: flag == "recurse");
        return flag == "recurse" ? Reply.Written(await writer.DeleteTreeAsync(key, request.Rights), true)
            : await RunOneAsync(request, new(flag == "cas" ? KvVerb.DeleteCas : KvVerb.Delete, key) { Index = request.Number("cas") ?? 0 });
    }

    public async Task<Reply> TransactAsync(ConsulRequest request)
    {
        var items = JsonFields.ParseArray(await request.ReadBodyAsync());
        if (items.Length > KvWriter.MaxOperations)
        {
            throw RefusedException.TooLarge($"Transaction contains too many operations ({items.Length} > {KvWriter.MaxOperations})");
        }

        KvOperation[] operations = [.. items.Select(KvOperation.Of)];
        var outcome = operations is [{ Verb: KvVerb.GetTree } tree] ? await GetTreeAsync(request, tree.Key)
            : await writer.RunAsync(operations, request.Rights, request.Memory, needsResults: true, request.Aborted);
        var hasFailed = outcome.Errors.Count > 0;

        // Several operations may return the same large value.
        request.Memory.Take(outcome.Results.Sum(static result => result.HasValue ? result.Entry.Value.Bytes.Length : 0L));
        return new Reply(hasFailed ? 409 : 200, json =>
        {
            json.WriteStartObject();
            WriteObjects(json, "Results", hasFailed ? null : outcome.Results, result =>
            {
                json.WritePropertyName("KV");
                Write(json, result.Entry, result.HasValue);
            });
            WriteObjects(json, "Errors", hasFailed ? outcome.Errors : null, error =>
            {
                json.WriteNumber("OpIndex", error.OpIndex);
                json.WriteString("What", error.What);
            });
            json.WriteEndObject();
        })
        { Index = outcome.Revision };
    }

    private async Task<KvOutcome> GetTreeAsync(ConsulRequest request, string prefix)
    {
        var listing = await lists.ReadAsync(request.Rights.Narrow(StoredKeys.Kv + prefix), hasValues: true, request.Memory);
        request.Memory.Take(listing.Entries.Sum(static entry => 256L + entry.Key.Length));
        return new([.. EntriesOf(listing).Select(static entry => new KvResult(entry, HasValue: true))], [], listing.Revision);
    }

    // The index of a key is its own last change. With that of the shard, a standby of Patroni would ask all the time.
    private Task<Reply> GetOneAsync(ConsulRequest request)
    {
        var key = StoredKeys.Kv + KvOperation.RequireKey(request.Name, isPrefix: false);
        Topic[] topics = [new(key)];
        return queries.ServeAsync(request, topics, async change =>
        {
            request.Rights.Require(AccessRight.Read, key);
            var read = change is null ? await ReadAsync(request, key) : new(change.Entry, new(change.Revision), TimeSpan.Zero);
            var entry = read.Entry is null ? null : KvEntry.Of(key, read.Entry);
            request.Memory.Take(entry?.Value.Bytes.Length ?? 0);
            var index = entry?.ModifyIndex ?? IndexOf(request, topics, read.Revision.Value, newest: change?.Revision ?? 0);
            return new(read.Revision.Value, index, read.Staleness, () =>
                entry is null ? Absent : request.Has("raw") ? new(200, null, entry.Value.Bytes) : Entries([entry]));
        });
    }

    // The mirror may follow another replica, which is ahead. It would not tell again what it has seen already.
    private async Task<ReadServed> ReadAsync(ConsulRequest request, string key)
    {
        var seen = BlockingQueries.IndexOf(request) > 0 ? mirror.Revision : 0;
        var read = await store.GetAsync(key, request.Level);
        return read.Revision.Value >= seen ? read : await store.GetAsync(key, ReadLevel.Linearizable);
    }

    private Task<Reply> ListAsync(ConsulRequest request)
    {
        var prefix = StoredKeys.Kv + KvOperation.RequireKey(request.Name, isPrefix: true);
        Topic[] topics = [.. request.Rights.Narrow(prefix).Select(static part => new Topic(part, IsPrefix: true))];
        return queries.ServeAsync(request, topics, async change =>
        {
            var hasValues = !request.Has("keys");
            var listing = await lists.ReadAsync(request.Rights.Narrow(prefix), hasValues, request.Memory, change);
            request.Memory.Take(Math.Min(listing.Bytes, Reply.ChunkBytes + listing.LargestEntryBytes));
            var newest = Math.Max(listing.NewestRevision, change?.Revision ?? 0);
            return new(listing.Revision, IndexOf(request, topics, listing.Revision, newest), TimeSpan.Zero, () =>
                listing.Entries.IsEmpty && (hasValues || request.Name.Length > 0) ? Absent
                : hasValues ? Entries(EntriesOf(listing))
                : Reply.Stream(KeysOf(request, listing), static (json, key) => json.WriteStringValue(key)));
        });
    }

    // The revision of the read, unless the client waits and nothing has changed for him.
    private ulong IndexOf(ConsulRequest request, Topic[] topics, ulong revision, ulong newest) =>
        BlockingQueries.IndexOf(request) is > 0 and var asked && asked < revision && newest <= asked
            && !mirror.MayHaveDeleted(topics, asked)
            ? asked : revision;

    private async Task<Reply> RunOneAsync(ConsulRequest request, KvOperation operation)
    {
        var outcome = await writer.RunAsync([operation], request.Rights, request.Memory, needsResults: false, request.Aborted);
        return outcome.Errors is [{ IsOfSession: true } error] ? throw RefusedException.Failed(error.What)
            : Reply.Written(outcome.Results is [var written] ? written.Entry.ModifyIndex : outcome.Revision, outcome.Errors.Count == 0);
    }

    private static string? OneOf(ConsulRequest request, params string[] flags) => flags.Where(request.Has).ToArray() switch
    {
        [] => null,
        [var only] => only,
        var several => throw RefusedException.BadRequest($"Conflicting flags: {string.Join(" and ", several)}"),
    };

    private static IEnumerable<KvEntry> EntriesOf(Listing listing) =>
        listing.Entries.Select(static entry => KvEntry.Of(Store.TextOf(entry.Key)!, entry));

    // The keys of a folder follow each other.
    private static IEnumerable<string> KeysOf(ConsulRequest request, Listing listing)
    {
        var (separator, last) = (request.Text("separator"), default(string));
        foreach (var key in listing.Entries.Select(static entry => Store.TextOf(entry.Key[StoredKeys.Kv.Length..])!))
        {
            var shown = separator.Length > 0 && key.IndexOf(separator, request.Name.Length, StringComparison.Ordinal) is >= 0 and var at
                ? key[..(at + separator.Length)] : key;
            if (shown != last)
            {
                yield return last = shown;
            }
        }
    }

    private static Reply Entries(IEnumerable<KvEntry> entries) =>
        Reply.Stream(entries, static (json, entry) => Write(json, entry, hasValue: true));

    private static void Write(Utf8JsonWriter json, KvEntry entry, bool hasValue)
    {
        json.WriteStartObject();
        json.WriteNumber("LockIndex", entry.Value.LockIndex);
        json.WriteString("Key", entry.Key);
        json.WriteNumber("Flags", entry.Value.Flags);
        if (hasValue && !entry.Value.Bytes.IsEmpty)
        {
            json.WriteBase64String("Value", entry.Value.Bytes.Span);
        }
        else
        {
            json.WriteNull("Value");
        }

        if (entry.Value.Session is { } session)
        {
            json.WriteString("Session", session);
        }

        json.WriteNumber("CreateIndex", entry.CreateIndex);
        json.WriteNumber("ModifyIndex", entry.ModifyIndex);
        json.WriteEndObject();
    }

    private static void WriteObjects<T>(Utf8JsonWriter json, string name, IReadOnlyList<T>? items, Action<T> writeMembers)
    {
        if (items is null)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartArray(name);
        foreach (var item in items)
        {
            json.WriteStartObject();
            writeMembers(item);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
