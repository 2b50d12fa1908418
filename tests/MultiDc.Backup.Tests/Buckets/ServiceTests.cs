using Microsoft.AspNetCore.Http;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>The makers' libraries with real servers. A proxy adds the errors of the real services.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
[Trait("Group", "recovery")]
public sealed class ServiceTests(ServiceTests.Servers servers) : IClassFixture<ServiceTests.Servers>
{
    private static readonly byte[] Content = [.. Enumerable.Range(0, 100).SelectMany(static _ => Guid.NewGuid().ToByteArray())];

    private readonly string prefix = $"{Guid.NewGuid():N}";

    [BucketTheory]
    [InlineData("s3", 503, "SlowDown")]
    [InlineData("s3", 500, "InternalError")]
    [InlineData("s3", 400, "RequestTimeout")]
    [InlineData("azure", 503, "ServerBusy")]
    [InlineData("azure", 500, "OperationTimedOut")]
    public async Task A_busy_service_gets_the_same_name_bytes_and_checksum_again_but_not_for_ever(string kind, int status, string code)
    {
        var (server, proxy) = await servers.GetAsync(kind);
        using var bucket = server.Open(server.AddressOf(prefix, proxy.Port));
        proxy.Faults.Enqueue(FaultyProxy.Error(status, code));
        proxy.Faults.Enqueue(FaultyProxy.LoseAnswerAsync);
        await bucket.PutAsync("one", bucket.Codec.Seal("one", Content), default);
        Assert.Equal((3, 24), (proxy.Requests.Count, Assert.Single(proxy.Requests.Distinct()).Md5?.Length));
        proxy.Faults.Enqueue(FaultyProxy.CutBodyAsync);
        Assert.Equal(Content, await bucket.ReadAsync("one", default));
        proxy.Faults.Enqueue(FaultyProxy.CutBodyAsync);
        Assert.Single(await bucket.ListAsync("", default));

        Enumerable.Repeat(FaultyProxy.Error(status, code), 20).ToList().ForEach(proxy.Faults.Enqueue);
        Assert.Equal(BackupError.Unavailable, (await Assert.ThrowsAsync<BackupException>(() => bucket.ListAsync("", default))).Error);
    }

    [BucketTheory]
    [InlineData("s3")]
    [InlineData("azure")]
    public async Task Silence_has_a_limit_and_a_list_goes_on_after_an_empty_page_and_objects_are_deleted_singly(string kind)
    {
        var (server, proxy) = await servers.GetAsync(kind);
        using var bucket = server.Open(server.AddressOf(prefix, proxy.Port), TimeSpan.FromSeconds(2));
        proxy.Faults.Enqueue(static (context, _) => Task.Delay(Timeout.Infinite, context.RequestAborted));
        await bucket.PutAsync("one", Content, default);
        proxy.Faults.Enqueue((context, _) => context.Response.WriteAsync(kind == "s3"
            ? "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>" + prefix
                + "/a</NextContinuationToken></ListBucketResult>"
            : "<EnumerationResults><Blobs/><NextMarker>0</NextMarker></EnumerationResults>"));
        Assert.Equal("one", Assert.Single(await bucket.ListAsync("", default)).Name);
        await bucket.DeleteAsync("one", default);
        await bucket.DeleteAsync("one", default);
        Assert.Equal("DELETE", proxy.Requests.Last().Method);
        Assert.Empty(await bucket.ListAsync("", default));
    }

    [BucketTheory]
    [Trait("Tier", "long")]
    [InlineData("s3", 1_010)]
    [InlineData("azure", 5_010)]
    public async Task A_list_has_more_than_one_page(string kind, int count)
    {
        var (server, _) = await servers.GetAsync(kind);
        using var bucket = server.Open(server.AddressOf(prefix));
        await Parallel.ForAsync(0, count, async (number, stop) => await bucket.PutAsync($"log/{number}", [1], stop));
        Assert.Equal(count, (await bucket.ListAsync("log/", default)).Count);
    }

    [BucketTheory]
    [InlineData("s3", 403, "AccessDenied", "access is denied")]
    [InlineData("s3", 400, "ExpiredToken", "AWS_SESSION_TOKEN")]
    [InlineData("s3", 403, "RequestTimeTooSkewed", "clock")]
    [InlineData("s3", 301, "PermanentRedirect", "?region=")]
    [InlineData("s3", 400, "AuthorizationHeaderMalformed", "?region=")]
    [InlineData("s3", 403, "InvalidObjectState", "archived")]
    [InlineData("azure", 403, "AuthenticationFailed", "clock")]
    [InlineData("azure", 403, "AuthorizationPermissionMismatch", "access is denied")]
    [InlineData("azure", 409, "BlobArchived", "archived")]
    public async Task A_refusal_names_its_cause_and_no_secret_and_is_not_taken_for_empty(string kind, int status, string code, string cause)
    {
        var (server, proxy) = await servers.GetAsync(kind);
        using var bucket = server.Open(server.AddressOf(prefix, proxy.Port));
        Enumerable.Repeat(FaultyProxy.Error(status, code), 20).ToList().ForEach(proxy.Faults.Enqueue);
        await RequireRefusalAsync(() => bucket.ListAsync("", default), cause);
        await RequireRefusalAsync(() => bucket.ReadAsync("one", default), cause);
        await RequireRefusalAsync(() => bucket.PutAsync("one", Content, default), cause);
    }

    [BucketTheory]
    [InlineData("s3", "AWS_SECRET_ACCESS_KEY")]
    [InlineData("azure", "credentials")]
    public async Task The_server_refuses_a_missing_bucket_and_a_wrong_secret_until_the_file_has_the_right_one(string kind, string cause)
    {
        var (server, _) = await servers.GetAsync(kind);
        using var missing = server.Open(server.AddressOf(prefix).Replace("backups", "missing", StringComparison.Ordinal));
        await RequireRefusalAsync(() => missing.RequireFormatAsync(mayBegin: true, default), "does not exist");

        using var bucket = server.Open(server.AddressOf(prefix));
        var right = await File.ReadAllTextAsync(server.CredentialsFile);
        await File.WriteAllTextAsync(server.CredentialsFile, right.Replace("=c2Vj", "=AAAAc2Vj", StringComparison.Ordinal));
        var refused = RequireRefusalAsync(() => bucket.ListAsync("", default), cause);
        await File.WriteAllTextAsync(server.CredentialsFile, right);
        await refused;
        Assert.Empty(await bucket.ListAsync("", default));
    }

    [BucketTheory]
    [InlineData("azure")]
    public async Task A_repeated_put_of_an_immutable_blob_counts_only_with_the_same_bytes(string kind)
    {
        var (server, proxy) = await servers.GetAsync(kind);
        using var bucket = server.Open(server.AddressOf(prefix, proxy.Port));
        var immutable = FaultyProxy.Error(409, "BlobImmutableDueToPolicy");
        proxy.Faults.Enqueue(FaultyProxy.LoseAnswerAsync);
        proxy.Faults.Enqueue(immutable);
        await bucket.PutAsync("one", Content, default);
        proxy.Faults.Enqueue(immutable);
        await RequireRefusalAsync(() => bucket.PutAsync("one", [1], default), "protects it");
        proxy.Faults.Enqueue(immutable);
        await RequireRefusalAsync(() => bucket.DeleteAsync("one", default), "protects it");
    }

    [BucketTheory]
    [InlineData(409, "ObjectLockedByBucketPolicy")]
    [InlineData(403, "RetentionPolicyNotMet")]
    public async Task A_lost_response_does_not_block_a_locked_bucket(int status, string code)
    {
        var (server, proxy) = await servers.GetAsync("s3");
        using var bucket = server.Open(server.AddressOf(prefix, proxy.Port));
        proxy.Faults.Enqueue(FaultyProxy.LoseAnswerAsync);
        proxy.Faults.Enqueue(FaultyProxy.Error(status, code));
        await bucket.PutAsync("one", Content, default);
        proxy.Faults.Enqueue(FaultyProxy.Error(status, code));
        await RequireRefusalAsync(() => bucket.PutAsync("one", [1], default), code);
    }

    [BucketTheory]
    [InlineData("s3", "")]
    [InlineData("s3", "<ListBucketResult></ListBucketResult>")]
    [InlineData("s3", "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")]
    [InlineData("azure", "")]
    [InlineData("azure", "<html></html>")]
    public async Task An_incomplete_page_with_status_200_is_requested_again(string kind, string body)
    {
        var (server, proxy) = await servers.GetAsync(kind);
        using var bucket = server.Open(server.AddressOf(prefix, proxy.Port));
        await bucket.PutAsync("one", Content, default);
        proxy.Faults.Enqueue((context, _) => context.Response.WriteAsync(body));
        Assert.Single(await bucket.ListAsync("", default));
    }

    [BucketTheory]
    [InlineData("s3", "NoSuchKey")]
    public async Task A_delete_accepts_a_missing_object_but_not_a_missing_bucket(string kind, string code)
    {
        var (server, proxy) = await servers.GetAsync(kind);
        using var bucket = server.Open(server.AddressOf(prefix, proxy.Port));
        proxy.Faults.Enqueue(FaultyProxy.Error(404, code));
        await bucket.DeleteAsync("one", default);
        proxy.Faults.Enqueue(FaultyProxy.Error(404, "NoSuchBucket"));
        await RequireRefusalAsync(() => bucket.DeleteAsync("one", default), "does not exist");
    }

    private static async Task RequireRefusalAsync(Func<Task> request, string cause)
    {
        var refusal = await Assert.ThrowsAsync<BackupException>(request);
        Assert.True(
            refusal.Error == BackupError.FolderUnusable && refusal.Message.Contains(cause, StringComparison.Ordinal), refusal.Message);
        Assert.DoesNotContain(BucketServer.Secret, $"{refusal}", StringComparison.Ordinal);
    }

    /// <summary>Starts each server when a test first needs it.</summary>
    public sealed class Servers : IAsyncLifetime
    {
        private readonly Dictionary<string, (BucketServer Server, FaultyProxy Proxy, Task Started)> all = [];

        public Task InitializeAsync() => Task.CompletedTask;

        public async Task DisposeAsync()
        {
            foreach (var (server, proxy, _) in all.Values)
            {
                await proxy.DisposeAsync();
                await server.DisposeAsync();
            }
        }

        internal async Task<(BucketServer Server, FaultyProxy Proxy)> GetAsync(string kind)
        {
            if (!all.TryGetValue(kind, out var known))
            {
                var server = new BucketServer(kind);
                var proxy = new FaultyProxy(server.Port);
                all[kind] = known = (server, proxy, Task.WhenAll(server.StartAsync(), proxy.StartAsync()));
            }

            await known.Started;
            known.Proxy.Faults.Clear();
            known.Proxy.Requests.Clear();
            return (known.Server, known.Proxy);
        }
    }
}
