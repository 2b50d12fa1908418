using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.S3;

/// <summary>The objects with a prefix in a bucket.</summary>
internal sealed class S3Store(AmazonS3Client client, string bucket, string prefix) : IBackupStore
{
    [SuppressMessage("Security", "CA5351", Justification = "Buckets with object lock want this checksum. Nothing relies on its strength.")]
    public Task PutAsync(string name, byte[] content, CancellationToken cancellationToken) => SendAsync(() => client.PutObjectAsync(
        new()
        {
            BucketName = bucket, Key = prefix + name, InputStream = new MemoryStream(content), UseChunkEncoding = false,
            MD5Digest = Convert.ToBase64String(MD5.HashData(content)), ContentType = "application/octet-stream",
        },
        cancellationToken));

    public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) => SendAsync(async () =>
    {
        try
        {
            using var response = await client.GetObjectAsync(bucket, prefix + name, cancellationToken).ConfigureAwait(false);
            return await ResponseBody.ReadAsync(response.ResponseStream, response.ContentLength, cancellationToken).ConfigureAwait(false);
        }
        catch (AmazonS3Exception exception) when (exception.ErrorCode == "NoSuchKey")
        {
            return null;
        }
    });

    public Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken) => SendAsync(async () =>
    {
        var above = prefix + folder;
        var request = new ListObjectsV2Request { BucketName = bucket, Prefix = above, Delimiter = "/", ContinuationToken = continuation };
        var page = await client.ListObjectsV2Async(request, cancellationToken).ConfigureAwait(false);

        // S3 can send status 200 and then fail. Treating such a page as the last one would hide the newest objects.
        if (page is { IsTruncated: null } or { IsTruncated: true, NextContinuationToken: null or "" })
        {
            throw new BackupStoreException(0, "IncompleteList");
        }

        return new StorePage(
            [
                .. (page.CommonPrefixes ?? []).Select(name => new StoreItem(name[above.Length..].TrimEnd('/'), null)),
                .. (page.S3Objects ?? []).Select(one => new StoreItem(one.Key[above.Length..], one.LastModified?.ToUniversalTime())),
            ],
            page.IsTruncated == true ? page.NextContinuationToken : null);
    });

    public async Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            await SendAsync(() => client.DeleteObjectAsync(bucket, prefix + name, cancellationToken)).ConfigureAwait(false);
        }
        catch (BackupStoreException exception) when (exception is { Status: 404, Code: not "NoSuchBucket" })
        {
            // Unlike S3, Google Cloud Storage reports an object that is already deleted.
        }
    }

    public void Dispose() => client.Dispose();

    private static async Task<T> SendAsync<T>(Func<Task<T>> send)
    {
        try
        {
            return await send().ConfigureAwait(false);
        }
        catch (AmazonServiceException exception) when ((int)exception.StatusCode >= 300)
        {
            throw new BackupStoreException((int)exception.StatusCode, exception.ErrorCode);
        }
        catch (AmazonClientException exception) when (exception.Message.Contains("credentials", StringComparison.OrdinalIgnoreCase))
        {
            throw new BackupStoreException(401, "NoMachineIdentity");
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or BackupStoreException))
        {
            throw BackupStoreException.NoAnswer(exception);
        }
    }
}
