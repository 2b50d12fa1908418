using System.Globalization;
using System.Text;
using MultiDc.Client.Integrations;
using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>
/// The acquisition that a lock's guard stands for. It is text in <see cref="Guard.Lock"/>, so that every serializer carries it.
/// Applications may store that text, so it is a stored format.
/// </summary>
/// <param name="Keyspace">The lock's keyspace.</param>
/// <param name="Key">The key of the lock, or of the semaphore's place.</param>
/// <param name="Owner">The value that this acquisition gave the key.</param>
/// <param name="RaisesToken">True if the acquisition also raised the token that its shard remembers under the guard's name.</param>
internal sealed record LockIdentity(string Keyspace, string Key, string Owner, bool RaisesToken)
{
    private const string Version = "1";

    /// <summary>Returns null if the text is damaged, or has a later format.</summary>
    public static LockIdentity? Parse(string text)
    {
        if (text.Split(':', 5) is not [Version, ("0" or "1") and var raises, var keyspace, var keyLength, var rest]
            || !int.TryParse(keyLength, NumberStyles.None, CultureInfo.InvariantCulture, out var length) || length > rest.Length)
        {
            return null;
        }

        var identity = new LockIdentity(keyspace, rest[..length], rest[length..], raises == "1");
        var isText = UnicodeText.DescribeProblem(identity.Key) is null && UnicodeText.DescribeProblem(identity.Owner) is null;
        return isText && LockKeys.IsKey(Encoding.UTF8.GetBytes(identity.Key)) ? identity : null;
    }

    /// <summary>Creates the guard. A lock's name may be longer than a guard's, and is then shortened.</summary>
    public Guard ToGuard(string name, Revision token)
    {
        var fitting = Encoding.UTF8.GetByteCount(name) > Guard.MaxNameBytes ? KeyText.Join("", name, Guard.MaxNameBytes) : name;
        var text = string.Create(CultureInfo.InvariantCulture, $"{Version}:{(RaisesToken ? 1 : 0)}:{Keyspace}:{Key.Length}:{Key}{Owner}");
        return new(fitting, token.Value) { Lock = text };
    }
}
