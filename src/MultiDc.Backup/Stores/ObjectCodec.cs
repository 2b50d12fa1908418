using System.Security.Cryptography;
using System.Text;
using ZstdSharp;

namespace MultiDc.Backup.Stores;

/// <summary>Compresses and encrypts objects, and binds each to its name. LAYOUT.md has the bytes.</summary>
/// <param name="keys">The first writes, and all read. None: objects are not encrypted.</param>
internal sealed class ObjectCodec(IReadOnlyList<byte[]> keys)
{
    public const int KeyBytes = 32;

    private const int IdAt = 8;
    private const int SaltAt = 16;
    private const int HeaderBytes = 48;
    private const int TagBytes = 16;

    // Each object has a key of its own, so one nonce serves all.
    private static readonly byte[] Nonce = new byte[12];

    private static ReadOnlySpan<byte> Format => "MDCOBJ01"u8;

    /// <summary>The id of each key, beginning with the one that writes.</summary>
    public IReadOnlyList<string> KeyIds { get; } = [.. keys.Select(IdOf)];

    /// <exception cref="BackupException">A file cannot be read, or has no key.</exception>
    public static ObjectCodec OfFiles(IEnumerable<string> files) => new([.. files.Select(static (file, at) =>
    {
        var (text, key) = (Credentials.ReadText(file, $"key file number {at + 1}").Trim(), new byte[KeyBytes]);
        return text.Length == 2 * KeyBytes && text.All(char.IsAsciiHexDigit) ? Convert.FromHexString(text)
            : Convert.TryFromBase64String(text, key, out var length) && length == KeyBytes ? key
            : throw new BackupException(
                BackupError.InvalidArgument,
                $"{file} has no key of {KeyBytes} bytes in hexadecimal digits or Base64. 'multidc backup key FILE' creates one");
    })]);

    /// <summary>Names a key, and tells nothing about it.</summary>
    public static string IdOf(byte[] key) =>
        Convert.ToHexStringLower(HKDF.DeriveKey(HashAlgorithmName.SHA256, key, SaltAt - IdAt, [], [.. "multidc key id"u8]));

    public bool HasOtherKey(byte[] stored)
    {
        var current = KeyIds is [var id, ..] ? Convert.FromHexString(id) : new byte[SaltAt - IdAt];
        return stored.Length >= SaltAt && stored.AsSpan().StartsWith(Format) && !stored.AsSpan(IdAt..SaltAt).SequenceEqual(current);
    }

    /// <summary>True if an object needs a key that was not given. False if it is readable, unrecognizable or damaged.</summary>
    public bool LacksKeyOf(string name, byte[] stored)
    {
        if (stored.Length < SaltAt || !stored.AsSpan().StartsWith(Format))
        {
            return false;
        }

        // Damage can also change the id of the key.
        byte[][] ids = keys.Count == 0 ? [new byte[SaltAt - IdAt]] : [.. KeyIds.Select(Convert.FromHexString)];
        return !ids.Any(id => stored.AsSpan(IdAt..SaltAt).SequenceEqual(id) || OpensWithId(name, stored, id));
    }

    /// <exception cref="BackupException">The object would be too large to read back.</exception>
    public byte[] Seal(string name, ReadOnlySpan<byte> content)
    {
        // Content that cannot be compressed grows a little, so this leaves room.
        if (content.Length > IBackupStore.MaxReadBytes / 2)
        {
            throw new BackupException(BackupError.Rejected, $"{name} is too large to store: {ByteCount.Describe(content.Length)}");
        }

        using var compressor = new Compressor(level: 1);
        var packed = compressor.Wrap(content);
        var stored = new byte[HeaderBytes + packed.Length + TagBytes];
        Format.CopyTo(stored);
        if (keys is [var key, ..])
        {
            Convert.FromHexString(KeyIds[0]).CopyTo(stored, IdAt);
            RandomNumberGenerator.Fill(stored.AsSpan(SaltAt..HeaderBytes));
            using var cipher = CipherOf(key, stored);
            cipher.Encrypt(Nonce, packed, stored.AsSpan(HeaderBytes..^TagBytes), stored.AsSpan(^TagBytes), ContextOf(name, stored));
        }
        else
        {
            packed.CopyTo(stored.AsSpan(HeaderBytes));
            ChecksumOf(name, stored).CopyTo(stored.AsSpan(^TagBytes));
        }

        return stored;
    }

    /// <exception cref="BackupDamagedException">It cannot be read. The message begins with the name.</exception>
    public byte[] Open(string name, byte[] stored)
    {
        if (stored.Length < HeaderBytes + TagBytes || !stored.AsSpan().StartsWith(Format))
        {
            throw new BackupDamagedException($"{name} is not a backup object, or was written by a later version of multidc");
        }

        try
        {
            var packed = stored.AsSpan(IdAt..SaltAt).ContainsAnyExcept((byte)0) ? Decrypt(name, stored)
                : keys.Count > 0 ? throw new BackupDamagedException($"{name} is not encrypted, so anybody can have written it. "
                    + "If it is from the time before encryption, give no key")
                : stored.AsSpan(^TagBytes).SequenceEqual(ChecksumOf(name, stored)) ? stored.AsSpan(HeaderBytes..^TagBytes)
                : throw Changed(name);
            using var decompressor = new Decompressor();
            return decompressor.Unwrap(packed, IBackupStore.MaxReadBytes).ToArray();
        }
        catch (Exception exception) when (exception is CryptographicException or ZstdException)
        {
            throw Changed(name);
        }
    }

    private static BackupDamagedException Changed(string name) => new($"{name} was changed, or belongs to another place");

    private static byte[] ContextOf(string name, byte[] stored) => [.. stored.AsSpan(..HeaderBytes), .. Encoding.UTF8.GetBytes(name)];

    private static byte[] ChecksumOf(string name, byte[] stored) =>
        SHA256.HashData([.. ContextOf(name, stored), .. SHA256.HashData(stored.AsSpan(HeaderBytes..^TagBytes))])[..TagBytes];

    private static AesGcm CipherOf(byte[] key, byte[] stored) =>
        new(HKDF.DeriveKey(HashAlgorithmName.SHA256, key, KeyBytes, stored[SaltAt..HeaderBytes], [.. "multidc object"u8]), TagBytes);

    private bool OpensWithId(string name, byte[] stored, byte[] id)
    {
        try
        {
            Open(name, [.. Format, .. id, .. stored.AsSpan(SaltAt)]);
            return true;
        }
        catch (BackupDamagedException)
        {
            return false;
        }
    }

    private byte[] Decrypt(string name, byte[] stored)
    {
        var id = Convert.ToHexStringLower(stored.AsSpan(IdAt..SaltAt));
        using var cipher = CipherOf(
            keys.Where((_, at) => KeyIds[at] == id).FirstOrDefault() ?? throw new BackupDamagedException(
                $"{name} needs the key with the id {id}, but "
                + (keys.Count == 0 ? "no --key-file was given" : $"the key files have {string.Join(", ", KeyIds)}")),
            stored);
        var packed = new byte[stored.Length - HeaderBytes - TagBytes];
        cipher.Decrypt(Nonce, stored.AsSpan(HeaderBytes..^TagBytes), stored.AsSpan(^TagBytes), packed, ContextOf(name, stored));
        return packed;
    }
}
