using System.Globalization;
using System.IO.Hashing;
using System.Text;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>How far a restore has come in a keyspace that it found without keys.</summary>
/// <param name="IsCreated">True if the restore has created the keyspace.</param>
/// <param name="IsDone">True if the keyspace has its keys and settings.</param>
/// <param name="Parts">How many parts of the backup are stored, from the first one on.</param>
/// <param name="Keys">How many keys these have left in the keyspace.</param>
/// <param name="Expired">How many of their keys were left out.</param>
internal sealed record RestoreCheckpoint(bool IsCreated, bool IsDone = false, int Parts = 0, long Keys = 0, long Expired = 0);

/// <summary>
/// A file for each keyspace of an unfinished restore. Its checksum also covers the keyspace and the restore, so no other one accepts it.
/// It is not flushed: without it, a keyspace with keys is refused.
/// </summary>
/// <param name="work">The system.</param>
/// <param name="folder">Where the files are. Null: none are kept.</param>
/// <param name="restore">Identifies the backup, and what is restored of it.</param>
internal sealed class RestoreCheckpoints(BackupWork work, string? folder, string restore)
{
    // Release 0.6.0 also wrote format 2. Its restores did not close the keyspace, so none of them can be resumed by a checkpoint.
    private const int Format = 1;

    private readonly string restoreHash = HashOf(restore);
    private bool isBroken;

    public RestoreCheckpoint? Read(KeyspaceDescriptor keyspace)
    {
        var text = "";
        Try(keyspace, path => text = File.Exists(path) ? File.ReadAllText(path) : "");
        if (Array.ConvertAll(text.Split(' '), NumberOf) is not [Format, var created, var done, var parts, var keys, var expired, _])
        {
            return null;
        }

        var read = new RestoreCheckpoint(created == 1, done == 1, int.CreateSaturating(parts), keys, expired);
        return text == TextOf(keyspace, read) ? read : null;

        static long NumberOf(string word) => long.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var one) ? one : 0;
    }

    /// <summary>Replaces the keyspace's checkpoint, also that of another restore. Null deletes it.</summary>
    public void Save(KeyspaceDescriptor keyspace, RestoreCheckpoint? checkpoint) => Try(keyspace, path =>
    {
        if (checkpoint is not null)
        {
            PrivateFolder.Create(folder!);
            File.WriteAllText($"{path}.new", TextOf(keyspace, checkpoint));
            File.Move($"{path}.new", path, overwrite: true);
        }
        else if (File.Exists(path))
        {
            File.Delete(path);
        }
    });

    private static string HashOf(string text) => Convert.ToHexStringLower(XxHash3.Hash(Encoding.UTF8.GetBytes(text)));

    // The first index is the microsecond of its creation. Keyspaces from before release 0.3.0 have none, so the gateways stand in.
    private string NameOf(KeyspaceDescriptor keyspace) => HashOf($"{keyspace.Origin} "
        + (keyspace.FirstIndex == 0 && work.Client.Links is { } links && links.TryGetLink(links.Local, out var link)
            ? string.Join(' ', link.Gateways)
            : ""));

    private string TextOf(KeyspaceDescriptor keyspace, RestoreCheckpoint one)
    {
        var fields = $"{Format} {(one.IsCreated ? 1 : 0)} {(one.IsDone ? 1 : 0)} {one.Parts} {one.Keys} {one.Expired}";
        return $"{fields} {HashOf($"{NameOf(keyspace)} {restoreHash} {fields}")}\n";
    }

    private void Try(KeyspaceDescriptor keyspace, Action<string> withPath)
    {
        try
        {
            if (!string.IsNullOrEmpty(folder))
            {
                withPath(Path.Combine(folder, NameOf(keyspace)));
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            if (!isBroken)
            {
                isBroken = true;
                work.Progress.Notice($"No checkpoint can be kept in {folder}: {exception.Message}");
            }
        }
    }
}
