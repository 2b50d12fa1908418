using System.Security.Cryptography;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace MultiDc.AspNetCore.Tests;

/// <summary>An application had its DataProtection keys in files, and moves them as docs/develop/aspnetcore.md says.</summary>
public sealed class MovedKeysTests : IDisposable
{
    private const string Prefix = "shop/{keys}/v1/";

    private static readonly string OwnFolder = AppContext.BaseDirectory;

    private readonly MemoryFarm farm = new();
    private readonly TemporaryFolder files = new();

    public void Dispose()
    {
        farm.Dispose();
        files.Dispose();
    }

    [Theory]
    [InlineData("before")]
    [InlineData("after")]
    [InlineData("twice")]
    public async Task A_name_that_is_set_wins_even_if_it_is_the_folder(string order)
    {
        var former = WithFiles(OwnFolder);
        var secret = ProtectorOf(former).Protect("secret");
        await MoveAsync();

        var moved = farm.Build(host =>
        {
            var (keys, folder) = (host.Services.AddDataProtection(), host.Environment.ContentRootPath);
            _ = order switch
            {
                "before" => keys.SetApplicationName(folder).PersistKeysToMultiDc(),
                "after" => keys.PersistKeysToMultiDc().SetApplicationName(folder),
                _ => keys.PersistKeysToMultiDc().SetApplicationName(folder).Services.AddDataProtection().PersistKeysToMultiDc(),
            };
        });
        Assert.Equal("secret", ProtectorOf(moved).Unprotect(secret));
        Assert.Equal("new", ProtectorOf(former).Unprotect(ProtectorOf(moved).Protect("new")));
    }

    [Fact]
    public async Task An_application_that_never_set_a_name_reads_its_old_data()
    {
        var secret = ProtectorOf(WithFiles(null)).Protect([7]);
        await MoveAsync();

        var moved = (IPersistedDataProtector)ProtectorOf(WithMultiDc(null));
        Assert.Equal([7], moved.Unprotect(secret));
        Assert.Equal([7], moved.DangerousUnprotect(secret, false, out var isOld, out _));
        Assert.Equal([8], moved.DangerousUnprotect(moved.Protect([8]), false, out var isNewOld, out _));
        Assert.Equal((true, false), (isOld, isNewOld));
        Assert.Equal("new", ProtectorOf(WithFiles("shop")).Unprotect(moved.Protect("new")));
    }

    [Fact]
    public async Task An_application_with_a_name_reads_nothing_of_another_that_had_the_same_keys_and_folder()
    {
        var foreign = ProtectorOf(WithFiles(null)).Protect("secret");
        await MoveAsync();
        Assert.Throws<CryptographicException>(() => ProtectorOf(WithMultiDc("shop")).Unprotect(foreign));
    }

    [Fact]
    public async Task Data_of_another_folder_fails_with_the_remedy()
    {
        var secret = ProtectorOf(WithFiles("/releases/1/")).Protect("secret");
        await MoveAsync();

        var failure = Assert.Throws<CryptographicException>(() => ProtectorOf(WithMultiDc(null)).Unprotect(secret));
        Assert.Contains("SetApplicationName", failure.Message);
        Assert.Equal("secret", ProtectorOf(WithMultiDc("/releases/1/")).Unprotect(secret));
    }

    [Fact]
    public async Task A_program_without_a_host_reads_its_old_data()
    {
        var secret = DataProtectionProvider.Create(new DirectoryInfo(files.Path)).CreateProtector("cookies").Protect("secret");
        await MoveAsync();

        await using var services = new ServiceCollection().AddSingleton(farm.MultiDc.Client)
            .AddDataProtection().PersistKeysToMultiDc(static o => o.Application = "shop").Services.BuildServiceProvider();
        Assert.Equal("secret", services.GetDataProtector("cookies").Unprotect(secret));
    }

    [Fact]
    public async Task What_release_0_3_0_protected_is_read_but_nothing_of_other_names_or_purposes()
    {
        // That release took the name of the application in both cases.
        var (released, foreign) = (ProtectorOf(WithFiles("shop")).Protect("a"), ProtectorOf(WithFiles("bank")).Protect("a"));
        await MoveAsync();

        foreach (var process in new[] { WithMultiDc(null), WithMultiDc(OwnFolder) })
        {
            Assert.Equal("a", ProtectorOf(process).Unprotect(released));
            Assert.Throws<CryptographicException>(() => ProtectorOf(process).Unprotect(foreign));
            Assert.Throws<CryptographicException>(() => ProtectorOf(process).CreateProtector("other").Unprotect(released));
        }

        Assert.Throws<CryptographicException>(() => ProtectorOf(WithMultiDc("bank")).Unprotect(released));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_file_with_all_keys_is_read_with_its_revocations_and_loses_only_what_is_deleted(bool alsoOneByOne)
    {
        var former = WithFiles("shop");
        var revoked = ProtectorOf(former).Protect("revoked");
        former.Get<IKeyManager>().RevokeKey(former.Get<IKeyManager>().GetAllKeys().Single().KeyId);
        var secret = ProtectorOf(WithFiles("shop")).Protect("secret");
        var all = new XElement("repository", Directory.GetFiles(files.Path).Select(XElement.Load));
        await farm.Keys.PutAsync(Prefix + "keys.xml", $"\uFEFF<?xml version=\"1.0\" encoding=\"utf-8\"?>{all}");
        await (alsoOneByOne ? MoveAsync() : Task.CompletedTask);

        var moved = WithMultiDc("shop");
        Assert.Equal("secret", ProtectorOf(moved).Unprotect(secret));
        Assert.Contains("revoked", Assert.Throws<CryptographicException>(() => ProtectorOf(moved).Unprotect(revoked)).Message);

        var keys = (XmlKeyManager)moved.Get<IKeyManager>();
        Assert.True(keys.DeleteKeys(static key => key.IsRevoked));
        Assert.Single(keys.GetAllKeys());
        Assert.Equal("secret", ProtectorOf(WithMultiDc("shop")).Unprotect(secret));
        Assert.True(keys.DeleteKeys(static _ => true));
        Assert.Empty(await farm.KeysAsync(Prefix));
    }

    private static IDataProtector ProtectorOf(FarmProcess process) => process.Get<IDataProtectionProvider>().CreateProtector("cookies");

    private static IDataProtectionBuilder Named(IServiceCollection services, string? name) =>
        name is null ? services.AddDataProtection() : services.AddDataProtection().SetApplicationName(name);

    private FarmProcess WithFiles(string? name) => farm.Build(host => Named(host.Services, name).PersistKeysToFileSystem(new(files.Path)));

    private FarmProcess WithMultiDc(string? name) => farm.Build(host => Named(host.Services, name).PersistKeysToMultiDc());

    private async Task MoveAsync()
    {
        foreach (var file in Directory.GetFiles(files.Path))
        {
            await farm.Keys.PutAsync(Prefix + Path.GetFileName(file), await File.ReadAllBytesAsync(file));
        }
    }
}
