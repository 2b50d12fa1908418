using Amazon.Runtime;
using Amazon.S3;
using Azure;
using Azure.Storage;
using Azure.Storage.Blobs;
using MultiDc.Backup.Azure;
using MultiDc.Backup.S3;
using MultiDc.Backup.Stores;
using MultiDc.Testing;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>A place for backups, with credentials and a key: a "folder", SeaweedFS for "s3", or Azurite for "azure". On loopback.</summary>
internal sealed class BucketServer(string kind) : IAsyncDisposable
{
    /// <summary>Base64, because Azure's keys are.</summary>
    public const string Secret = "c2VjcmV0IG9mIHRoZSB0ZXN0cyBvbmx5";

    private static readonly Lazy<ProcessResult> Installation =
        new(static () => new TestProcess("bash", Repository.PathOf("infra", "buckets", "install.sh")).Run());

    private readonly TemporaryFolder folder = new();
    private readonly int[] ports = [.. Enumerable.Range(0, 8).Select(static _ => TestPorts.Next())];
    private RunningProcess? process;

    /// <summary>Why the servers cannot be installed. Null if they can.</summary>
    public static string? Missing => TestProcess.IsOnPath("micromamba") && TestProcess.IsOnPath("npm") ? null
        : "the stand-ins for S3 and Azure need micromamba and npm, see infra/buckets/install.sh";

    public int Port => ports[0];

    public string KeyFile => folder.File("backup.key");

    public string CredentialsFile => folder.File("credentials");

    public string[] Options => ["--key-file", KeyFile, "--credentials-file", CredentialsFile];

    public string[] Settings =>
        [$"MultiDc:Backup:To={AddressOf("shop")}", $"MultiDc:Backup:KeyFiles:0={KeyFile}",
            $"MultiDc:Backup:CredentialsFile={CredentialsFile}"];

    private string Data => folder.File("data");

    public string AddressOf(string prefix, int? port = null) => kind switch
    {
        "s3" => $"s3://backups/{prefix}?endpoint=http://127.0.0.1:{port ?? Port}",
        "azure" => $"azure://tests/backups/{prefix}?endpoint=http://127.0.0.1:{port ?? Port}/tests",
        _ => $"file://{Data}/{prefix}",
    };

    public Bucket Open(string text, TimeSpan? attemptTimeout = null) =>
        new(BackupAddress.Parse(text), () => OpenStore(text), ObjectCodec.OfFiles([KeyFile]), TimeProvider.System)
        {
            FirstPause = TimeSpan.FromMilliseconds(2), AttemptTimeout = attemptTimeout ?? TimeSpan.FromMinutes(1),
        };

    public IBackupStore OpenStore(string text) =>
        Bucket.OpenerOf(BackupAddress.Parse(text), [new S3Backups(), new AzureBackups()], CredentialsFile, static _ => null)();

    /// <summary>Starts it, or starts it again, and waits until it stores objects.</summary>
    public async Task StartAsync()
    {
        // Children inherit it.
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        if (!File.Exists(KeyFile))
        {
            Directory.CreateDirectory(Data);
            await File.WriteAllTextAsync(KeyFile, $"{Guid.NewGuid():N}{Guid.NewGuid():N}");
            await File.WriteAllTextAsync(
                CredentialsFile, $"AWS_ACCESS_KEY_ID=tests\nAWS_SECRET_ACCESS_KEY={Secret}\nAZURE_STORAGE_KEY={Secret}\n");
        }
        else if (kind == "folder")
        {
            Directory.Move($"{Data}-away", Data);
        }

        process = kind == "folder" ? null : Describe(Installation.Value.EnsureSuccess().Output.Trim()).Start();
        for (var attempt = 1; process is not null; attempt++, await Task.Delay(500))
        {
            try
            {
                await CreateBucketAsync();
                using var probe = Open(AddressOf("probe"));
                await probe.PutAsync("probe", new byte[10_000], default);
                return;
            }
            catch (Exception exception) when (exception is HttpRequestException or AmazonServiceException or RequestFailedException
                or BackupException)
            {
                Assert.True(attempt < 240 && !process.HasExited, $"{exception.Message}\n{process.All}");
            }
        }
    }

    /// <summary>Azurite gets SIGTERM: unlike the real service, it would forget the objects of its last seconds.</summary>
    public async Task KillAsync()
    {
        if (process is null)
        {
            Directory.Move(Data, $"{Data}-away");
            return;
        }

        await process.SignalAsync(kind == "azure" ? "TERM" : "KILL");
        await process.WaitForExitAsync();
        await process.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await (process?.DisposeAsync() ?? default);
        folder.Dispose();
    }

    // Without a user, SeaweedFS would check no signature.
    private TestProcess Describe(string tools) => kind == "s3"
        ? new(
            Path.Combine(tools, "weed"),
            [
                "server", "-s3", $"-dir={Data}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
                "-s3.port.iceberg=0", "-volume.max=50", "-master.volumeSizeLimitMB=1000",
                $"-s3.localSocket={folder.File("s3")}", $"-filer.localSocket={folder.File("filer")}",
                .. "s3 master volume filer".Split(' ')
                    .SelectMany((part, at) => new[] { $"-{part}.port={ports[at]}", $"-{part}.port.grpc={ports[4 + at]}" }),
            ])
        {
            Folder = Data, Environment = { ["AWS_ACCESS_KEY_ID"] = "tests", ["AWS_SECRET_ACCESS_KEY"] = Secret },
        }
        : new(
            "node", Path.Combine(tools, "node_modules", ".bin", "azurite-blob"), "--blobHost", "127.0.0.1", "--blobPort", $"{Port}",
            "--location", Data, "--disableTelemetry", "--silent")
        {
            Environment = { ["AZURITE_ACCOUNTS"] = $"tests:{Secret}" },
        };

    private async Task CreateBucketAsync()
    {
        if (kind == "azure")
        {
            await new BlobContainerClient(
                new($"http://127.0.0.1:{Port}/tests/backups"), new StorageSharedKeyCredential("tests", Secret),
                new(BlobClientOptions.ServiceVersion.V2024_11_04) { Retry = { MaxRetries = 0 } }).CreateIfNotExistsAsync();
            return;
        }

        using var client = new AmazonS3Client(
            "tests", Secret, new AmazonS3Config { ServiceURL = $"http://127.0.0.1:{Port}", ForcePathStyle = true, MaxErrorRetry = 0 });
        if ((await client.ListBucketsAsync()).Buckets is null or [])
        {
            await client.PutBucketAsync("backups");
        }
    }
}

/// <summary>A test with a <see cref="BucketServer"/>. It is skipped, with the reason, where that cannot be installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BucketTheoryAttribute : TheoryAttribute
{
    public BucketTheoryAttribute() => Skip = BucketServer.Missing;
}
