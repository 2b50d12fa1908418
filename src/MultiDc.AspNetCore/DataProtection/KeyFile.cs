using System.Xml.Linq;
using MultiDc.Client;

namespace MultiDc.AspNetCore.DataProtection;

/// <summary>The XML in one key of MultiDc: a single element, or all of them under one root, as Azure's blob has them.</summary>
internal sealed class KeyFile(string key, Revision revision, XElement root)
{
    public bool IsList { get; } = !IsKnown(root) && root.Elements().Any(IsKnown);

    public IEnumerable<XElement> Elements => IsList ? root.Elements() : [root];

    /// <summary>Deletes one element. Returns false if somebody has changed the list since it was read.</summary>
    public async Task<bool> TryDeleteAsync(MultiDcKeyspace keyspace, XElement element)
    {
        if (!IsList)
        {
            await keyspace.DeleteAsync(key).ConfigureAwait(false);
            return true;
        }

        element.Remove();
        if (!root.HasElements)
        {
            return await keyspace.TryDeleteAsync(key, revision).ConfigureAwait(false);
        }

        var written = await keyspace.TryPutAsync(key, root.ToString(SaveOptions.DisableFormatting), revision).ConfigureAwait(false);
        revision = written ?? revision;
        return written is not null;
    }

    private static bool IsKnown(XElement element) => element.Name == "key" || element.Name == "revocation";
}
