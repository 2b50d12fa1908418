using System.Buffers.Text;
using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Azure;

/// <summary>Opens addresses such as <c>azure://ACCOUNT/CONTAINER/FOLDER</c>.</summary>
public sealed class AzureBackups : IBackupStoreProvider
{
    /// <inheritdoc/>
    public string Scheme => "azure";

    /// <inheritdoc/>
    public IBackupStore Open(BackupAddress address, Func<string, string?> variable)
    {
        ArgumentNullException.ThrowIfNull(address);
        ArgumentNullException.ThrowIfNull(variable);
        var path = address.Path.Split('/', 2);
        var url = new Uri($"{address.Endpoint?.AbsoluteUri.TrimEnd('/') ?? $"https://{address.Host}.blob.core.windows.net"}/{path[0]}");

        // A new SDK asks for a version of the service that not all regions have yet.
        var options = new BlobClientOptions(BlobClientOptions.ServiceVersion.V2024_11_04) { Retry = { MaxRetries = 0 } };
        BlobContainerClient container = (variable("AZURE_STORAGE_KEY"), variable("AZURE_STORAGE_SAS_TOKEN")) switch
        {
            _ when address.UsesMachineIdentity => url.Scheme == "https" ? new(url, new DefaultAzureCredential(), options)
                : throw new BackupException(BackupError.InvalidArgument, "identity=machine needs an endpoint with https"),
            ({ } key, _) => Base64.IsValid(key) ? new(url, new StorageSharedKeyCredential(address.Host, key), options)
                : throw new BackupException(BackupError.InvalidArgument, "AZURE_STORAGE_KEY is not an account's key in Base64"),
            (_, { } token) => new(url, new AzureSasCredential(token), options),
            _ => throw new BackupException(
                BackupError.InvalidArgument,
                "Azure needs AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN, in the credentials' file or else in the environment. "
                    + "For a managed identity, add ?identity=machine to the address"),
        };
        return new AzureStore(container, path[1]);
    }
}
