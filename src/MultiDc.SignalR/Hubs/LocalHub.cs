using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Hubs;

/// <summary>The connections that one hub has in this server, with their users and groups. No other process knows them.</summary>
internal sealed class LocalHub(string name)
{
    private readonly Lock gate = new();
    private readonly Dictionary<string, LocalConnection> connections = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HashSet<LocalConnection>> groups = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HashSet<LocalConnection>> users = new(StringComparer.Ordinal);

    public string Name => name;

    public void Add(LocalConnection connection)
    {
        lock (gate)
        {
            connections[connection.Id] = connection;
            connection.Slots.Add(Slots.Of(MessageKind.All, name, ""));
            connection.Slots.Add(Slots.Of(MessageKind.Connections, name, connection.Id));
            if (connection.User is { Length: > 0 } user)
            {
                connection.Slots.Add(Slots.Of(MessageKind.Users, name, user));
                AddTo(users, user, connection);
            }
        }
    }

    public void Remove(string connectionId)
    {
        lock (gate)
        {
            if (!connections.Remove(connectionId, out var connection))
            {
                return;
            }

            connection.StopWriting();
            RemoveFrom(users, connection.User ?? "", connection);
            foreach (var group in connection.Groups)
            {
                RemoveFrom(groups, group, connection);
            }
        }
    }

    public LocalConnection? Find(string connectionId)
    {
        lock (gate)
        {
            return connections.GetValueOrDefault(connectionId);
        }
    }

    /// <summary>Carries out a join or a leave. False if the connection is not here.</summary>
    public bool TryChangeGroup(Message change)
    {
        var group = change.Group!;
        lock (gate)
        {
            if (!connections.TryGetValue(change.Names[0], out var connection))
            {
                return false;
            }

            if (change.Kind == MessageKind.Join)
            {
                connection.Slots.Add(Slots.Of(MessageKind.Groups, name, group));
                connection.Groups.Add(group);
                AddTo(groups, group, connection);
            }
            else
            {
                connection.Groups.Remove(group);
                RemoveFrom(groups, group, connection);
            }

            return true;
        }
    }

    public void Deliver(Message message)
    {
        if (FindRecipients(message) is not [_, ..] recipients)
        {
            return;
        }

        var outgoing = Outgoing.Of(message.Payloads);
        var excluded = message.Excluded is [] ? null : message.Excluded.ToHashSet(StringComparer.Ordinal);
        foreach (var connection in recipients)
        {
            if (excluded is null || !excluded.Contains(connection.Id))
            {
                connection.Write(outgoing);
            }
        }
    }

    /// <summary>Returns how many connections it has closed.</summary>
    public int Close(Loss loss)
    {
        lock (gate)
        {
            return connections.Values.Count(one => loss.Affects(one.ConnectedAt, one.Slots) && one.Close(loss.Reason));
        }
    }

    private static void AddTo(Dictionary<string, HashSet<LocalConnection>> sets, string key, LocalConnection connection)
    {
        if (!sets.TryGetValue(key, out var members))
        {
            members = sets[key] = [];
        }

        members.Add(connection);
    }

    private static void RemoveFrom(Dictionary<string, HashSet<LocalConnection>> sets, string key, LocalConnection connection)
    {
        if (sets.TryGetValue(key, out var members) && members.Remove(connection) && members.Count == 0)
        {
            sets.Remove(key);
        }
    }

    // As in SignalR itself, a member of two of the groups gets the message twice.
    private LocalConnection[] FindRecipients(Message message)
    {
        lock (gate)
        {
            return message.Kind switch
            {
                MessageKind.All => [.. connections.Values],
                MessageKind.Groups => [.. message.Names.SelectMany(group => groups.GetValueOrDefault(group) ?? [])],
                MessageKind.Users => [.. message.Names.SelectMany(user => users.GetValueOrDefault(user) ?? [])],
                MessageKind.Connections => [.. message.Names.Select(id => connections.GetValueOrDefault(id)).OfType<LocalConnection>()],
                _ => [],
            };
        }
    }
}
