using MultiDc.Consul.Basics;
using MultiDc.Consul.Kv;
using MultiDc.Consul.Services;
using MultiDc.Consul.Sessions;

namespace MultiDc.Consul.Tests.InMemory;

/// <summary>Restores and .NET programs write the keyspace without a gateway.</summary>
public sealed class NativeClientTests : MemoryTests
{
    private IMultiDcClient Client => Memory.Store.Client;

    [Fact]
    public async Task A_plain_value_is_the_same_for_both_kinds_of_clients()
    {
        await Api.GivenAsync("/v1/kv/from-consul", "red");
        Assert.Equal("red", await Client.Keyspace("consul").GetStringAsync("kv/from-consul"));
        await Client.Keyspace("consul").PutAsync("kv/from-dotnet", "blue");
        (await Api.GetAsync("/v1/kv/from-dotnet?raw")).Is("200 blue");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restored_lock_without_its_session_is_released(bool isMarkerFirst)
    {
        var session = Guid.NewGuid();
        (string Key, ReadOnlyMemory<byte> Value)[] parts =
        [
            ("lock/l", StoredJson.Write(new Hold(session, DeletesKey: false, TimeSpan.Zero))),
            ("kv/l", new KvValue("v"u8.ToArray(), 0, 1, session).Encode()),
        ];
        foreach (var (key, value) in isMarkerFirst ? parts : parts.Reverse())
        {
            await Client.PutAsync("consul", StoredKeys.Bytes(key), value);
            await Api.RegisterAsync($$"""{"Name":"{{key}}"}""");
            await Api.GetAsync("/v1/catalog/services");
        }

        await Api.UntilAsync("/v1/kv/l", "0.Session 0.LockIndex", "200 - 1");
    }

    [Fact]
    public void One_service_cannot_fill_the_memory()
    {
        var registry = new Registry(0, new());
        var junk = new KeyValueEntry(default, new byte[Registration.MaxBytes], default, default, 1);
        for (var i = 0; i < 2 * Registry.MaxBytes / Registration.MaxBytes; i++)
        {
            registry.Set($"service/greedy/{i}", junk, 1);
        }

        Assert.InRange(registry.Bytes, Registry.MaxBytesOfGroup, 2 * Registry.MaxBytesOfGroup);
        Assert.Equal((false, true), (registry.HasRoom("service/greedy/x", 1), registry.HasRoom("service/modest/x", 1000)));
    }
}
