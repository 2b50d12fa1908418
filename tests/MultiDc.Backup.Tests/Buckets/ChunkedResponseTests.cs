using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using MultiDc.Backup.Azure;
using MultiDc.Backup.S3;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>The makers' libraries with a local proxy that answers by itself, without <c>Content-Length</c>.</summary>
[Trait("Tier", "cluster")]
public sealed class ChunkedResponseTests
{
    private static readonly byte[] Content = [.. Enumerable.Range(0, 200_000).Select(static i => (byte)(i % 251))];

    [Theory]
    [InlineData("s3://backups/shop?endpoint=http://127.0.0.1:PORT")]
    [InlineData("azure://tests/backups/shop?endpoint=http://127.0.0.1:PORT/tests")]
    public async Task An_object_is_read_to_its_end_and_a_broken_response_is_retried(string text)
    {
        await using var proxy = new FaultyProxy(target: 0);
        await proxy.StartAsync();
        var address = BackupAddress.Parse(text.Replace("PORT", $"{proxy.Port}", StringComparison.Ordinal));
        IBackupStoreProvider provider = text.StartsWith("s3", StringComparison.Ordinal) ? new S3Backups() : new AzureBackups();
        using var store = provider.Open(address, static name => name switch
        {
            "AWS_ACCESS_KEY_ID" or "AWS_SECRET_ACCESS_KEY" or "AZURE_STORAGE_KEY" => BucketServer.Secret,
            _ => null,
        });

        proxy.Faults.Enqueue(static (context, _) => SendAsync(context, Content));
        Assert.Equal(Content, await store.GetAsync("one", default));

        proxy.Faults.Enqueue(static async (context, _) =>
        {
            await SendAsync(context, Content[..1000]);
            context.Abort();
        });
        Assert.True(StoreErrors.IsTransient(await Assert.ThrowsAsync<BackupStoreException>(() => store.GetAsync("one", default))));
    }

    [SuppressMessage("Security", "CA5351", Justification = "S3's ETag is this checksum, and the SDK compares it.")]
    private static async Task SendAsync(HttpContext context, byte[] body)
    {
        context.Response.Headers.ETag = $"\"{Convert.ToHexStringLower(MD5.HashData(Content))}\"";
        foreach (var chunk in body.Chunk(30_000))
        {
            await context.Response.Body.WriteAsync(chunk);
        }
    }
}
