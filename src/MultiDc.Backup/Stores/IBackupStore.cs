namespace MultiDc.Backup.Stores;

/// <summary>
/// Keeps whole objects. Names are relative to the address, with <c>/</c> between folders. Each method makes one attempt, and throws
/// <see cref="BackupStoreException"/> if that fails. The caller repeats it.
/// </summary>
public interface IBackupStore : IDisposable
{
    /// <summary>New objects are kept below this size. For reading, see <see cref="MaxReadBytes"/>.</summary>
    const int MaxObjectBytes = 32 * 1024 * 1024;

    /// <summary>A store need not read more of an object than this. Version 0.4.0 wrote a large batch as one object.</summary>
    const int MaxReadBytes = 512 * 1024 * 1024;

    /// <summary>Stores an object durably.</summary>
    Task PutAsync(string name, byte[] content, CancellationToken cancellationToken);

    /// <summary>Reads an object. Null if the store exists, and does not have it.</summary>
    Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken);

    /// <summary>Lists some of what lies directly in a folder, whose name is empty or ends with <c>/</c>.</summary>
    Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken);

    /// <summary>Deletes an object, if it exists.</summary>
    Task DeleteAsync(string name, CancellationToken cancellationToken);
}

/// <summary>Opens the stores of one kind of address.</summary>
public interface IBackupStoreProvider
{
    /// <summary>How its addresses begin, such as <c>s3</c>.</summary>
    string Scheme { get; }

    /// <summary>Opens a store, without a request to it.</summary>
    /// <param name="address">Where it is.</param>
    /// <param name="variable">Returns a variable of the credentials' file or of the environment. Null if it is not set.</param>
    /// <exception cref="BackupException">Credentials are missing.</exception>
    IBackupStore Open(BackupAddress address, Func<string, string?> variable);
}

/// <summary>A page of a list. It can be empty although more follow.</summary>
/// <param name="Items">In any order.</param>
/// <param name="Continuation">For the next page. Null or empty: this is the last.</param>
public sealed record StorePage(IReadOnlyList<StoreItem> Items, string? Continuation);

/// <summary>An object or a folder.</summary>
/// <param name="Name">Its name within the listed folder, without any <c>/</c>.</param>
/// <param name="StoredAt">When the object was stored, by the clock of the service. Null for a folder.</param>
public sealed record StoreItem(string Name, DateTimeOffset? StoredAt);

/// <summary>A request to a store has failed. It has no text of the service, because that can repeat a secret.</summary>
/// <param name="status">The HTTP status. 0: there was no whole answer.</param>
/// <param name="code">The service's code for the error, such as <c>SlowDown</c>.</param>
public sealed class BackupStoreException(int status, string? code) : Exception($"HTTP status {status}")
{
    /// <summary>The HTTP status. 0: there was no whole answer.</summary>
    public int Status { get; } = status;

    /// <summary>The service's code for the error. Empty if it has none.</summary>
    public string Code { get; } = code is { Length: <= 64 } && code.All(char.IsAsciiLetterOrDigit) ? code : "";

    /// <summary>For what a library throws if the connection fails.</summary>
    public static BackupStoreException NoAnswer(Exception cause) => new(0, cause?.GetBaseException() switch
    {
        System.Net.Sockets.SocketException socket => $"{socket.SocketErrorCode}",
        var other => other?.GetType().Name,
    });
}
