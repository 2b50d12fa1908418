namespace MultiDc.Backup.Stores;

/// <summary>What the errors of S3 and Azure mean. Pure.</summary>
internal static class StoreErrors
{
    /// <summary>True if the same request may succeed in a moment.</summary>
    public static bool IsTransient(BackupStoreException error) => error.Status is 0 or 408 or 429 or (>= 500 and not 501)
        || error.Code is "RequestTimeout" or "BadDigest" or "Md5Mismatch" or "IncompleteBody" or "OperationAborted";

    public static bool IsImmutable(BackupStoreException error) => error.Code.StartsWith("BlobImmutable", StringComparison.Ordinal)
        || error.Code is "ObjectLockedByBucketPolicy";

    /// <summary>The cause, and the setting that mends it.</summary>
    public static string Describe(BackupStoreException error) => (error.Status, error.Code) switch
    {
        (0, _) => "the service did not return a complete response. Check the network, and ?endpoint= in the address",
        _ when IsTransient(error) => "the service is busy or has failed",
        _ when IsImmutable(error) => "a policy or a legal hold still protects it",
        (_, "NoSuchBucket" or "ContainerNotFound") => "the bucket or container does not exist. Create it, or correct the address",
        (_, "ExpiredToken" or "InvalidToken" or "TokenRefreshRequired") => "AWS_SESSION_TOKEN has expired or is wrong. Renew it",
        (_, "RequestTimeTooSkewed") => "the clock of this machine is more than 15 minutes off. Set it",
        (301 or 307, _) or (_, "AuthorizationHeaderMalformed" or "IllegalLocationConstraintException") =>
            "the bucket is in another region. Name that with ?region= in the address",
        (_, "InvalidObjectState" or "BlobArchived" or "BlobBeingRehydrated") =>
            "it is archived. Bring it back with the service's tools, and keep lifecycle rules away from backups",
        (_, "AuthenticationFailed") =>
            "AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN is wrong or has expired, or the clock of this machine is 15 minutes off",
        (_, "InvalidAccessKeyId" or "SignatureDoesNotMatch") => "AWS_ACCESS_KEY_ID or AWS_SECRET_ACCESS_KEY is wrong",
        (401 or 403, _) => "access is denied. The credentials must be valid, and allow to put, get, list and delete",
        _ => "the service has refused",
    } + $" ({(error.Status == 0 ? error.Code : $"{error.Status} {error.Code}".Trim())})";
}
