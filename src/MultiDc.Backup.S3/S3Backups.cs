using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.S3;

/// <summary>Opens addresses such as <c>s3://BUCKET/FOLDER?region=eu-central-1</c>.</summary>
public sealed class S3Backups : IBackupStoreProvider
{
    /// <inheritdoc/>
    public string Scheme => "s3";

    /// <inheritdoc/>
    public IBackupStore Open(BackupAddress address, Func<string, string?> variable)
    {
        ArgumentNullException.ThrowIfNull(address);
        ArgumentNullException.ThrowIfNull(variable);

        // Without a region, the SDK would ask the metadata service for one.
        var region = address.Region ?? variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? "us-east-1";
        var config = new AmazonS3Config
        {
            RegionEndpoint = RegionEndpoint.GetBySystemName(region),
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            MaxErrorRetry = 0,

            // Other services lack the newer checksums. Each put has Content-MD5, and each object a tag of its own.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (address.Endpoint is { } endpoint)
        {
            (config.ServiceURL, config.AuthenticationRegion, config.ForcePathStyle) = (endpoint.AbsoluteUri, region, true);
        }

        return new S3Store(address.UsesMachineIdentity ? new(config) : new(CredentialsOf(variable), config), address.Host, address.Path);
    }

    private static AWSCredentials CredentialsOf(Func<string, string?> variable) =>
        (variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"), variable("AWS_SESSION_TOKEN")) switch
        {
            ({ } id, { } secret, null) => new BasicAWSCredentials(id, secret),
            ({ } id, { } secret, { } token) => new SessionAWSCredentials(id, secret, token),
            _ => throw new BackupException(
                BackupError.InvalidArgument,
                "S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, in the credentials' file or else in the environment. "
                    + "For the role of this machine or pod, add ?identity=machine to the address"),
        };
}
