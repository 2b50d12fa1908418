using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Host.Tests.Backups;

namespace MultiDc.Host.Tests.Buckets;

/// <summary>Runs every backup command against a folder, and against the stand-ins for S3 and Azure.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
[Trait("Group", "recovery")]
public sealed class ServiceCommandTests
{
    [BucketTheory]
    [InlineData("folder")]
    [InlineData("s3")]
    [InlineData("azure")]
    public async Task A_changed_missing_or_foreign_object_and_a_wrong_key_are_named_before_anything_is_restored(string kind)
    {
        await using var server = new BucketServer(kind);
        await server.StartAsync();
        var system = new BusySystem(TimeProvider.System);
        await system.CreateKeyspaceAsync("shop", 2);
        system.Put("shop", "key", "first");
        using var run = new BackupRun(system) { Address = server.AddressOf("shop") };
        await run.DoAsync("create", server.Options);
        system.Put("shop", "key", "second");
        await run.DoAsync("create", server.Options);
        using var bucket = server.Open(run.Address);
        using var store = server.OpenStore(run.Address);
        var chains = await bucket.ListLogsAsync("shop", default);
        string[] restore = ["--as", "copy", .. server.Options];
        foreach (var (other, own) in (await NamesOfAsync(chains[0])).Zip(await NamesOfAsync(chains[1])))
        {
            var stored = (await store.GetAsync(own, default))!;
            await store.PutAsync(own, [.. stored[..^1], (byte)~stored[^1]], default);
            await RequireDamageAsync($"{own} was changed");
            await store.PutAsync(own, (await store.GetAsync(other, default))!, default);
            await RequireDamageAsync($"{own} was changed, or belongs to another place");
            await store.PutAsync(own, new ObjectCodec([]).Seal(own, bucket.Codec.Open(own, stored)), default);
            await RequireDamageAsync($"{own} is not encrypted");
            if (!own.EndsWith("point", StringComparison.Ordinal))
            {
                await store.DeleteAsync(own, default);
                await RequireDamageAsync($"{own} is missing");
            }

            await store.PutAsync(own, stored, default);
        }

        using var key = new BackupRun(system);
        await key.DoAsync("key");
        Assert.Equal(73, (await key.RunAsync("key")).ExitCode);
        restore = ["--as", "copy", "--credentials-file", server.CredentialsFile, "--key-file", key.Path];
        await RequireDamageAsync("needs the key with the id ");

        // After a rotation, the new key stands before the old one.
        Assert.Contains(
            "taking its restore point of ",
            await run.DoAsync("restore", [.. restore, "--key-file", server.KeyFile]), StringComparison.Ordinal);
        Assert.Equal("second", system.StateOf("copy")["key"]);
        using var local = new BackupRun(system);
        await run.DoAsync("fetch", [local.Path, "--at", BackupManifest.Precisely(chains[0].Points[0].At), .. server.Options]);
        await local.DoAsync("restore", "--overwrite");
        Assert.Equal("first", system.StateOf("shop")["key"]);

        Assert.Equal(3, (await run.DoAsync("list", server.Options)).Count('\n'));
        string[] forget = ["--keyspace", "shop", "--credentials-file", server.CredentialsFile];
        Assert.Equal(2, (await run.RunAsync("forget", forget)).ExitCode);

        // The name is used again. The backups of both keyspaces are recent, so only --force deletes them.
        await system.CreateKeyspaceAsync("other", 1);
        await run.DoAsync("create", ["--keyspace", "other", .. server.Options]);
        await system.DropKeyspaceAsync("shop");
        await system.CreateKeyspaceAsync("shop", 2);
        await run.DoAsync("create", ["--keyspace", "shop", .. server.Options]);
        Assert.Equal(2, (await run.RunAsync("forget", [.. forget, "--yes"])).ExitCode);
        Assert.Contains("3 chains deleted", await run.DoAsync("forget", [.. forget, "--yes", "--force"]), StringComparison.Ordinal);
        Assert.DoesNotContain("shop", await run.DoAsync("list", server.Options), StringComparison.Ordinal);
        Assert.Empty(await bucket.ListAsync(chains[0].Name.Parts, default));

        async Task<string[]> NamesOfAsync(ListedChain chain) =>
        [
            chain.Name.Parts + (await bucket.ListAsync(chain.Name.Parts, default))[0].Name, chain.Name.Log + chain.Segments[0],
            chain.Name.Log + chain.Points[0],
        ];

        async Task RequireDamageAsync(string text)
        {
            Assert.All(
                [await run.RunAsync("restore", restore), await run.RunAsync("verify", restore[2..])],
                ended => Assert.True(ended.ExitCode == 7 && ended.Error.Contains(text, StringComparison.Ordinal), $"{text}: {ended}"));
            Assert.Single((await system.ListKeyspacesAsync())!);
        }
    }
}
