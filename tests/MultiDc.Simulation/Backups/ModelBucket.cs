using MultiDc.Backup.Stores;

namespace MultiDc.Simulation.Backups;

/// <summary>An object, with the facts that only the simulation knows.</summary>
/// <param name="Content">Its bytes.</param>
/// <param name="At">When it was stored, in true time.</param>
/// <param name="Writer">The system whose writer has stored it.</param>
internal sealed record ModelObject(byte[] Content, TimeSpan At, ModelSystem Writer);

/// <summary>The objects at the backup address. As a store, it answers at once and never fails, which is how the checks read it.</summary>
internal sealed class ModelBucket(BackupWorld world) : IBackupStore
{
    private readonly Dictionary<string, ModelObject> objects = [];

    // The names directly in each folder. A folder exists while it has any.
    private readonly Dictionary<string, SortedSet<string>> folders = [];

    public IReadOnlyDictionary<string, ModelObject> Objects => objects;

    public void Put(string name, ModelObject stored)
    {
        objects[name] = stored;
        for (var path = name; path.Length > 0;)
        {
            var (folder, own) = SplitPath(path);
            if (!folders.TryGetValue(folder, out var names))
            {
                folders[folder] = names = new(StringComparer.Ordinal);
            }

            names.Add(own);
            path = folder.TrimEnd('/');
        }
    }

    public void Remove(string name)
    {
        if (!objects.Remove(name))
        {
            return;
        }

        for (var path = name; path.Length > 0;)
        {
            var (folder, own) = SplitPath(path);
            folders[folder].Remove(own);
            path = folders[folder].Count == 0 ? folder.TrimEnd('/') : "";
        }
    }

    public StorePage List(string folder, string? after, int limit)
    {
        var names = folders.GetValueOrDefault(folder)?.Where(name => string.CompareOrdinal(name, after) > 0).Take(limit).ToArray() ?? [];
        var items = names.Select(name =>
            new StoreItem(name, objects.TryGetValue(folder + name, out var one) ? world.TimeOf(one.At) : null));
        return new([.. items], names.Length == limit ? names[^1] : null);
    }

    public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) =>
        Task.FromResult(objects.GetValueOrDefault(name)?.Content);

    public Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken) =>
        Task.FromResult(List(folder, continuation, int.MaxValue));

    public Task PutAsync(string name, byte[] content, CancellationToken cancellationToken) =>
        throw new NotSupportedException("only writers store objects");

    public Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        Remove(name);
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        // Its objects outlast a client.
    }

    private static (string Folder, string Name) SplitPath(string path)
    {
        var at = path.LastIndexOf('/') + 1;
        return (path[..at], path[at..]);
    }
}
