namespace MultiDc.Backup.Stores;

/// <summary>Reads an object from the response of a storage service.</summary>
internal static class ResponseBody
{
    private const int ChunkBytes = 64 * 1024;

    /// <summary>Reads to the end, but at most <see cref="IBackupStore.MaxReadBytes"/>.</summary>
    /// <param name="body">The response's body.</param>
    /// <param name="announcedBytes">Its <c>Content-Length</c>. The SDKs report zero or less if a proxy sends the object in chunks.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="EndOfStreamException">The body is shorter than announced.</exception>
    public static async Task<byte[]> ReadAsync(Stream body, long announcedBytes, CancellationToken cancellationToken)
    {
        var expected = (int)Math.Clamp(announcedBytes, 0, IBackupStore.MaxReadBytes);
        using var content = new MemoryStream(expected);
        var chunk = new byte[ChunkBytes];
        while (content.Length < IBackupStore.MaxReadBytes)
        {
            var wanted = (int)Math.Min(chunk.Length, IBackupStore.MaxReadBytes - content.Length);
            var read = await body.ReadAsync(chunk.AsMemory(0, wanted), cancellationToken).ConfigureAwait(false);
            if (read == 0)
            {
                break;
            }

            await content.WriteAsync(chunk.AsMemory(0, read), cancellationToken).ConfigureAwait(false);
        }

        if (content.Length < expected)
        {
            throw new EndOfStreamException();
        }

        return content.Length == content.Capacity ? content.GetBuffer() : content.ToArray();
    }
}
