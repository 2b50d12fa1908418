using System.Security.Cryptography;

namespace MultiDc.Backup.Stores;

/// <summary>
/// A store with repetitions, time limits and whole lists. All methods throw <see cref="BackupException"/> if the store does not serve.
/// </summary>
internal sealed class Bucket(BackupAddress address, Func<IBackupStore> open, ObjectCodec codec, TimeProvider time) : IDisposable
{
    public const string FormatName = "format";

    public const string ClaimsName = "writers";

    private const int Attempts = 6;

    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    private readonly Lock gate = new();
    private IBackupStore? store;
    private IBackupStore? replaced;

    public BackupAddress Address => address;

    public ObjectCodec Codec => codec;

    public TimeProvider Time => time;

    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Returns 16 random hexadecimal digits for a name. The simulation replaces it, so that a seed gives the same run.</summary>
    public Func<string> NewUnique { get; init; } = static () => RandomNumberGenerator.GetHexString(16, lowercase: true);

    /// <summary>Returns a random number from 0 to 1, which spreads retries.</summary>
    public Func<double> NextRandom { get; init; } = Random.Shared.NextDouble;

    private static ReadOnlySpan<byte> Format => "multidc-chains 1\n"u8;

    /// <summary>Returns what opens the store of an address. Each opening reads the credentials anew.</summary>
    public static Func<IBackupStore> OpenerOf(
        BackupAddress address, IEnumerable<IBackupStoreProvider> providers, string? credentialsFile, Func<string, string?> environment)
    {
        if (address.IsFolder)
        {
            return () => new FolderStore(address.Path);
        }

        var provider = providers.FirstOrDefault(one => one.Scheme == address.Scheme) ?? throw new BackupException(
            BackupError.InvalidArgument,
            address.Scheme switch
            {
                "s3" => "an s3:// address needs the package MultiDc.Backup.S3, and AddMultiDcBackups(new S3Backups())",
                "azure" => "an azure:// address needs the package MultiDc.Backup.Azure, and AddMultiDcBackups(new AzureBackups())",
                _ => $"backups go to a folder, to s3:// or to azure://, and not to {address.Scheme}://",
            });
        return () =>
        {
            var variable = string.IsNullOrEmpty(credentialsFile) ? environment : Credentials.Read(credentialsFile);
            return provider.Open(address, name => variable(name)?.Trim() is { Length: > 0 } value ? value : null);
        };
    }

    /// <summary>True if a folder has chains, and not the backups of <see cref="BackupFolder"/>.</summary>
    public static bool IsIn(string folder) => Directory.Exists(Path.Combine(folder, "chains"));

    /// <summary>Checks that the address has chains. A writer may also take an empty one.</summary>
    public async Task RequireFormatAsync(bool mayBegin, CancellationToken cancellationToken)
    {
        var items = await ListAsync("", cancellationToken).ConfigureAwait(false);
        if (items.Any(static item => item.Name == FormatName))
        {
            if ((await GetAsync(FormatName, cancellationToken).ConfigureAwait(false)).AsSpan().SequenceEqual(Format))
            {
                return;
            }

            throw Unusable("has backups of another kind, or of a later version of multidc. Name an empty folder");
        }

        // A lifecycle rule may have deleted it, and every other object names its own format.
        if (!mayBegin && !address.IsFolder && items.Any(static item => item.Name == "chains"))
        {
            return;
        }

        await (!mayBegin ? throw Unusable($"has no backups: its object '{FormatName}' is missing")
            : items.Any(static item => item.Name is not ("chains" or ClaimsName) && item.Name.Split('.') is not [FormatName, _, "new"])
                ? throw Unusable("has other files and no backups. Name an empty folder")
            : PutAsync(FormatName, Format.ToArray(), cancellationToken)).ConfigureAwait(false);
    }

    /// <summary>Stores these very bytes. A name is never used for others.</summary>
    public Task PutAsync(string name, byte[] stored, CancellationToken cancellationToken) => SendAsync(
        "written to",
        async (to, stop) =>
        {
            try
            {
                await to.PutAsync(name, stored, stop).ConfigureAwait(false);
            }
            catch (BackupStoreException exception) when (!StoreErrors.IsTransient(exception))
            {
                // An earlier attempt may have arrived, and each service refuses to overwrite a locked object with a different error.
                if (!await IsStoredAsync(to, name, stored, stop).ConfigureAwait(false))
                {
                    throw;
                }
            }

            return true;
        },
        cancellationToken);

    /// <summary>Returns an object as it is stored. Null if it is missing.</summary>
    public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) =>
        SendAsync($"read at {name}", (from, stop) => from.GetAsync(name, stop), cancellationToken);

    /// <summary>Returns the content of a sealed object.</summary>
    /// <exception cref="BackupDamagedException">It is missing or changed, or needs another key.</exception>
    public async Task<byte[]> ReadAsync(string name, CancellationToken cancellationToken) => codec.Open(
        name, await GetAsync(name, cancellationToken).ConfigureAwait(false) ?? throw new BackupDamagedException($"{name} is missing"));

    /// <summary>True if an object is sealed with another key than new objects are. False if it is missing or unrecognizable.</summary>
    public async Task<bool> HasOtherKeyAsync(string name, CancellationToken cancellationToken) =>
        await GetAsync(name, cancellationToken).ConfigureAwait(false) is { } stored && codec.HasOtherKey(stored);

    /// <summary>True if an object needs a key that was not given. False if it is missing, readable or damaged.</summary>
    public async Task<bool> LacksKeyOfAsync(string name, CancellationToken cancellationToken) =>
        await GetAsync(name, cancellationToken).ConfigureAwait(false) is { } stored && codec.LacksKeyOf(name, stored);

    public async Task<List<StoreItem>> ListAsync(string folder, CancellationToken cancellationToken)
    {
        var (items, next) = (new List<StoreItem>(), (string?)null);
        do
        {
            var page = await SendAsync("listed", (from, stop) => from.ListAsync(folder, next, stop), cancellationToken)
                .ConfigureAwait(false);

            // A console makes a folder as an object with the folder's own name.
            items.AddRange(page.Items.Where(static item => item.Name.Length > 0));
            next = page.Continuation;
        }
        while (!string.IsNullOrEmpty(next));
        return [.. items.DistinctBy(static item => item.Name).OrderBy(static item => item.Name, StringComparer.Ordinal)];
    }

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => SendAsync(
        $"rid of {name}",
        async (from, stop) =>
        {
            await from.DeleteAsync(name, stop).ConfigureAwait(false);
            return true;
        },
        cancellationToken);

    public void Dispose()
    {
        store?.Dispose();
        replaced?.Dispose();
    }

    private static async Task<bool> IsStoredAsync(IBackupStore store, string name, byte[] stored, CancellationToken cancellationToken)
    {
        try
        {
            return await store.GetAsync(name, cancellationToken).ConfigureAwait(false) is { } found && found.AsSpan().SequenceEqual(stored);
        }
        catch (BackupStoreException exception) when (!StoreErrors.IsTransient(exception))
        {
            // The caller reports why the put was refused, which is the more useful error.
            return false;
        }
    }

    private BackupException Unusable(string why) => new(BackupError.FolderUnusable, $"{address} {why}");

    private async Task<T> SendAsync<T>(
        string verb, Func<IBackupStore, CancellationToken, Task<T>> send, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(FirstPause, LongestPause);
        for (var attempt = 1; ; attempt++)
        {
            using var limit = new CancellationTokenSource(AttemptTimeout, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
            var used = Open();
            try
            {
                return await send(used, either.Token).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is BackupStoreException or OperationCanceledException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var error = exception as BackupStoreException ?? new(0, "TimedOut");
                if (!StoreErrors.IsTransient(error))
                {
                    Replace(used);
                    throw Unusable($"cannot be {verb}: {StoreErrors.Describe(error)}");
                }

                if (attempt == Attempts)
                {
                    throw new BackupException(BackupError.Unavailable, $"{address} cannot be {verb}: {StoreErrors.Describe(error)}");
                }
            }

            await Task.Delay(backoff.Next() * (0.5 + NextRandom()), time, cancellationToken).ConfigureAwait(false);
        }
    }

    private IBackupStore Open()
    {
        lock (gate)
        {
            return store ??= open();
        }
    }

    // The next request reads the credentials again. Others may still use this store, so it is closed later.
    private void Replace(IBackupStore used)
    {
        lock (gate)
        {
            if (store == used)
            {
                replaced?.Dispose();
                (replaced, store) = (used, null);
            }
        }
    }
}
