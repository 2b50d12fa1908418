using System.Security.Cryptography;
using System.Text;
using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Integrations;
using MultiDc.Grains;

namespace MultiDc.AspNetCore.DataProtection;

/// <summary>
/// Stores keys and revocations as XML in <c>APPLICATION/{keys}/v1/NAME</c>. Each new one also sets <c>APPLICATION/{keys}/newest</c>. So a
/// batch can demand that nothing was stored since a read, and only one process stores a first key.
/// </summary>
internal sealed partial class MultiDcXmlRepository(MultiDcKeyspace keyspace, string application, ILogger logger) : IDeletableXmlRepository
{
    private readonly string prefix = PrefixOf(application);
    private readonly string elementPrefix = $"{application}/{{keys}}/v1/";

    // It sorts before the elements. So a scan of several pages never sees a revision of it whose element it has missed.
    private readonly string newestKey = $"{application}/{{keys}}/newest";

    private volatile bool hasSeenNoKey;

    public static string PrefixOf(string application) => $"{application}/{{keys}}/";

    public IReadOnlyCollection<XElement> GetAllElements()
    {
        var (elements, _) = Blocking.Wait(ReadAsync);
        hasSeenNoKey = !elements.Exists(static stored => IsKey(stored.Element));
        return [.. elements.Select(static stored => stored.Element)];
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        var xml = element.ToString(SaveOptions.DisableFormatting);

        // The name need not be unique, and no element may replace another.
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(xml)), 0, 8);
        var key = KeyText.Join(elementPrefix, $"{friendlyName}.{hash}", KeyLimits.MaxKeyBytes);
        WriteOperation[] steps = [Do.Put(key, xml), Do.Put(newestKey, key)];
        var isFirst = hasSeenNoKey && IsKeyForNow(element);
        Blocking.Wait(() => isFirst ? StoreFirstAsync(steps) : keyspace.BatchAsync(steps));
        if (IsKey(element))
        {
            hasSeenNoKey = false;
        }
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        var (elements, _) = Blocking.Wait(ReadAsync);
        chooseElements(elements.AsReadOnly());
        try
        {
            foreach (var stored in elements.Where(static one => one.DeletionOrder is not null).OrderBy(static one => one.DeletionOrder))
            {
                if (!stored.Copies.All(copy => Blocking.Wait(() => copy.File.TryDeleteAsync(keyspace, copy.Element))))
                {
                    LogNotDeleted(logger, "another process has changed their file meanwhile");
                    return false;
                }
            }

            return true;
        }
        catch (MultiDcException exception)
        {
            LogNotDeleted(logger, exception.Message);
            return false;
        }
    }

    private static bool IsKey(XElement element) => element.Name == "key";

    // The key manager creates such a key when it has none to use. A key for a later time is somebody's plan, and is always stored.
    private static bool IsKeyForNow(XElement element) =>
        IsKey(element) && (DateTimeOffset?)element.Element("activationDate") <= (DateTimeOffset?)element.Element("creationDate");

    // The key manager reads again after it has stored a key, and uses the one that it finds. The loop repeats only after another's write.
    private async Task StoreFirstAsync(WriteOperation[] steps)
    {
        while (true)
        {
            var (elements, newest) = await ReadAsync().ConfigureAwait(false);
            if (elements.Exists(static stored => IsKey(stored.Element)))
            {
                LogNotFirst(logger, application);
                return;
            }

            if ((await keyspace.BatchAsync([When.ModifiedAt(newestKey, newest)], steps).ConfigureAwait(false)).Succeeded)
            {
                return;
            }
        }
    }

    // Returns all elements or throws, because one that is left out may be a revocation.
    private async Task<(List<StoredElement> Elements, Revision Newest)> ReadAsync()
    {
        var (files, newest) = (new List<KeyFile>(), default(Revision));
        await foreach (var entry in keyspace.ScanAsync(prefix).ConfigureAwait(false))
        {
            var key = Encoding.UTF8.GetString(entry.Key.Span);
            if (key == newestKey)
            {
                newest = entry.ModifyRevision;
            }
            else
            {
                files.Add(new(key, entry.ModifyRevision, Parse(key, entry.Value)));
            }
        }

        // A key may be both in a list and by itself, and the key manager refuses an id that comes twice.
        var elements = files.OrderBy(static file => file.IsList)
            .SelectMany(static file => file.Elements, static (file, element) => (File: file, Element: element))
            .GroupBy(static copy => IsKey(copy.Element) && copy.Element.Attribute("id") is { } id ? id.Value : (object)copy.Element);
        return ([.. elements.Select(static copies => new StoredElement([.. copies]))], newest);
    }

    private XElement Parse(string key, ReadOnlyMemory<byte> value)
    {
        var where = $"The key '{key}' in keyspace '{keyspace.Name}'";
        if (!key.StartsWith(elementPrefix, StringComparison.Ordinal))
        {
            throw new FormatException(
                $"{where} has a format that this release does not know. Upgrade MultiDc.AspNetCore, or delete the key.");
        }

        try
        {
            using var reader = XmlReader.Create(new MemoryStream(value.ToArray()));
            return XElement.Load(reader);
        }
        catch (XmlException exception)
        {
            throw new FormatException($"{where} is not XML, so DataProtection has no keys. Restore or delete the key.", exception);
        }
    }

    [LoggerMessage(6410, LogLevel.Information,
        "Another process has stored the first DataProtection key of application '{Application}'. This one drops its own, and uses that")]
    private static partial void LogNotFirst(ILogger logger, string application);

    [LoggerMessage(6411, LogLevel.Warning, "Not all chosen DataProtection keys were deleted: {Problem}")]
    private static partial void LogNotDeleted(ILogger logger, string problem);

    private sealed record StoredElement((KeyFile File, XElement Element)[] Copies) : IDeletableElement
    {
        public XElement Element => Copies[0].Element;

        public int? DeletionOrder { get; set; }
    }
}
