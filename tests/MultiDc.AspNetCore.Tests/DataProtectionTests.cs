using System.Security.Cryptography;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Options;

namespace MultiDc.AspNetCore.Tests;

public sealed class DataProtectionTests : IDisposable
{
    private readonly MemoryFarm farm = new();

    public void Dispose() => farm.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Two_processes_that_both_found_no_key_use_one(bool hadKeysBefore)
    {
        if (hadKeysBefore)
        {
            var former = Build();
            ProtectorOf(former).Protect("");
            Assert.True(((XmlKeyManager)former.Get<IKeyManager>()).DeleteKeys(static _ => true));
            Assert.Equal(["shop/{keys}/newest"], await farm.KeysAsync());
        }

        var (slow, quick, ofQuick) = (Build(), Build(), "");
        slow.Faults.NextWrites(WriteFault.Custom(async send =>
        {
            ofQuick = await Task.Run(() => ProtectorOf(quick).Protect("quick"));
            return await send();
        }));

        Assert.Equal("slow", ProtectorOf(quick).Unprotect(ProtectorOf(slow).Protect("slow")));
        Assert.Equal("quick", ProtectorOf(slow).Unprotect(ofQuick));
        Assert.Single(await farm.KeysAsync("shop/{keys}/v1/"));
        Assert.True(slow.Log.Has(6410));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_first_key_with_an_unknown_outcome_makes_no_second_one(bool comesLate)
    {
        var process = Build();
        process.Faults.NextWrites(comesLate ? WriteFault.Late : WriteFault.AnswerLost);
        Assert.ThrowsAny<CryptographicException>(() => ProtectorOf(process).Protect("a"));

        var cookie = ProtectorOf(process).Protect("a");
        Assert.Equal("a", ProtectorOf(Build()).Unprotect(cookie));
        Assert.Single(await farm.KeysAsync("shop/{keys}/v1/"));
    }

    [Fact]
    public void Keys_that_an_operator_asks_for_are_all_stored()
    {
        var (tool, now) = (Build().Get<IKeyManager>(), DateTimeOffset.UtcNow);
        Assert.Empty(tool.GetAllKeys());
        ProtectorOf(Build()).Protect("");
        tool.CreateNewKey(now.AddDays(2), now.AddDays(90));
        tool.CreateNewKey(now, now.AddDays(90));
        Build().Get<IKeyManager>().CreateNewKey(now, now.AddDays(90));
        Assert.Equal(4, tool.GetAllKeys().Count);
    }

    [Fact]
    public void A_revocation_holds_for_a_process_that_starts_later()
    {
        var first = Build();
        var cookie = ProtectorOf(first).Protect("a");
        first.Get<IKeyManager>().RevokeKey(Assert.Single(first.Get<IKeyManager>().GetAllKeys()).KeyId);
        Assert.Contains("revoked", Assert.Throws<CryptographicException>(() => ProtectorOf(Build()).Unprotect(cookie)).Message);
    }

    [Theory]
    [InlineData("shop", null, true)]
    [InlineData("default", null, false)]
    [InlineData("shop", "own", false)]
    public void The_name_of_the_application_joins_processes_in_different_folders(string application, string? own, bool isJoined)
    {
        var cookie = ProtectorOf(In("", own)).Protect("a");
        Assert.Equal(isJoined, Record.Exception(() => ProtectorOf(In("..", null)).Unprotect(cookie)) is null);

        FarmProcess In(string folder, string? name) => farm.Build(
            host =>
            {
                host.Environment.EnvironmentName = "Development";
                var protection = host.Services.AddDataProtection();
                (name is null ? protection : protection.SetApplicationName(name)).PersistKeysToMultiDc(o => o.Application = application);
            },
            folder: folder);
    }

    [Fact]
    public async Task Elements_are_stored_as_ever_and_none_replaces_another()
    {
        var repository = RepositoryOf(Build());
        repository.StoreElement(new("a", new XAttribute("b", "é"), new XElement("c")), "name");
        Assert.Equal("""<a b="é"><c /></a>""", await farm.Keys.GetStringAsync("shop/{keys}/v1/name.789690b9ae20efd0"));
        Assert.Equal("shop/{keys}/v1/name.789690b9ae20efd0", await farm.Keys.GetStringAsync("shop/{keys}/newest"));

        repository.StoreElement(new("b"), "name");
        repository.StoreElement(new("c"), null!);
        repository.StoreElement(new("d"), new('n', 5000));
        await farm.Keys.PutAsync("shop/{keys}/v1/copied.xml", "\uFEFF<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<e />");
        Assert.Equal("abcde", string.Concat(repository.GetAllElements().Select(static one => one.Name.LocalName).Order()));
    }

    [Theory]
    [InlineData("shop/{keys}/v1/broken", "<key", "Restore or delete")]
    [InlineData("shop/{keys}/v2/later", "<key />", "Upgrade")]
    public async Task An_element_that_cannot_be_read_is_never_left_out(string key, string value, string remedy)
    {
        await farm.Keys.PutAsync(key, value);
        var message = Assert.Throws<FormatException>(RepositoryOf(Build()).GetAllElements).Message;
        Assert.Contains(key, message);
        Assert.Contains(remedy, message);
    }

    [Fact]
    public void Deletions_follow_their_order_and_end_at_the_first_failure()
    {
        var process = Build();
        var repository = (IDeletableXmlRepository)RepositoryOf(process);
        Assert.All("abcd", name => repository.StoreElement(new($"{name}"), $"{name}"));
        process.Faults.NextWrites(WriteFault.None, WriteFault.RequestLost);

        Assert.False(repository.DeleteElements(static all =>
        {
            foreach (var (element, order) in all.Zip(new int?[] { 3, 2, 1, null }))
            {
                element.DeletionOrder = order;
            }
        }));
        Assert.Equal("abd", string.Concat(repository.GetAllElements().Select(static one => one.Name.LocalName)));
    }

    [Fact]
    public async Task A_host_starts_while_MultiDc_is_away_and_makes_no_key_of_its_own()
    {
        var cookie = ProtectorOf(Build()).Protect("a");
        var process = await farm.StartAsync(
            static host => host.Services.AddDataProtection().PersistKeysToMultiDc(), new() { IsUnavailable = true });
        var away = Assert.ThrowsAny<CryptographicException>(() => ProtectorOf(process).Protect("b"));
        Assert.IsType<MultiDcRejectedException>(away.GetBaseException());

        process.Faults.IsUnavailable = false;
        Assert.Equal("a", ProtectorOf(process).Unprotect(cookie));
    }

    private static IDataProtector ProtectorOf(FarmProcess process) => process.Get<IDataProtectionProvider>().CreateProtector("cookies");

    private static IXmlRepository RepositoryOf(FarmProcess process) => process.Get<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

    private FarmProcess Build() => farm.Build(static host => host.Services.AddDataProtection().PersistKeysToMultiDc());
}
