using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc;

/// <summary>The keys of locks and semaphores. Each is in the shard of its name's tag, or of the whole name if that has no tag.</summary>
internal static class LockKeys
{
    private const string Semaphores = "multidc.semaphore/";

    public static ReadOnlySpan<byte> AllLocks => "multidc.lock/"u8;

    public static string OfLock(string name) => "multidc.lock/" + Tagged(name);

    public static string OfSemaphore(string name) => Semaphores + Tagged(name);

    /// <summary>The key that an acquisition writes when it raises this guard. The guard of a place has the name of its key.</summary>
    public static byte[] Of(Guard guard) =>
        Encoding.UTF8.GetBytes(guard.Name.StartsWith(Semaphores, StringComparison.Ordinal) ? guard.Name : OfLock(guard.Name));

    /// <summary>True if the key belongs to a lock or a semaphore.</summary>
    public static bool IsKey(ReadOnlySpan<byte> key) => key.StartsWith(AllLocks) || key.StartsWith("multidc.semaphore/"u8);

    private static string Tagged(string name)
    {
        var bytes = UnicodeText.ToBytes(name);
        return HashRange.PartitionOf(bytes).Length < bytes.Length ? name : $"{{{name}}}";
    }
}
