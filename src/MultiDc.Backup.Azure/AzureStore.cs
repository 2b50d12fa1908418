using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Azure;

/// <summary>The block blobs with a prefix in a container.</summary>
internal sealed class AzureStore(BlobContainerClient container, string prefix) : IBackupStore
{
    public Task PutAsync(string name, byte[] content, CancellationToken cancellationToken) => SendAsync(() => BlobOf(name).UploadAsync(
        new BinaryData(content),
        new BlobUploadOptions { TransferValidation = new() { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 } },
        cancellationToken));

    public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) => SendAsync(async () =>
    {
        try
        {
            using var blob = (await BlobOf(name).DownloadStreamingAsync(null, cancellationToken).ConfigureAwait(false)).Value;
            return await ResponseBody.ReadAsync(blob.Content, blob.Details.ContentLength, cancellationToken).ConfigureAwait(false);
        }
        catch (RequestFailedException exception) when (exception.ErrorCode == BlobErrorCode.BlobNotFound)
        {
            return null;
        }
    });

    public Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken) => SendAsync(async () =>
    {
        var above = prefix + folder;
        var page = await container.GetBlobsByHierarchyAsync(BlobTraits.None, BlobStates.None, "/", above, cancellationToken)
            .AsPages(continuation).FirstAsync(cancellationToken).ConfigureAwait(false);
        return new StorePage(
            [
                .. page.Values.Select(one =>
                    new StoreItem((one.Prefix ?? one.Blob.Name)[above.Length..].TrimEnd('/'), one.Blob?.Properties.LastModified)),
            ],
            page.ContinuationToken);
    });

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        SendAsync(() => BlobOf(name).DeleteIfExistsAsync(cancellationToken: cancellationToken));

    public void Dispose()
    {
        // All clients of the SDK share their connections.
    }

    private static async Task<T> SendAsync<T>(Func<Task<T>> send)
    {
        try
        {
            return await send().ConfigureAwait(false);
        }
        catch (RequestFailedException exception) when (exception.Status >= 300)
        {
            throw new BackupStoreException(exception.Status, exception.ErrorCode);
        }
        catch (AuthenticationFailedException)
        {
            throw new BackupStoreException(401, "NoMachineIdentity");
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            throw BackupStoreException.NoAnswer(exception);
        }
    }

    private BlobClient BlobOf(string name) => container.GetBlobClient(prefix + name);
}
