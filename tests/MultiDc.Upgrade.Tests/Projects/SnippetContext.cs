// What the snippets of the previous release's manual take for granted: namespaces, variables, and types that the text only describes.
// This file is only compiled, by ManualCompilationTests. After a release, add what its new snippets need.
global using System.Net;
global using Medallion.Threading;
global using Microsoft.AspNetCore.DataProtection;
global using Microsoft.Extensions.Time.Testing;
global using MultiDc;
global using MultiDc.AspNetCore;
global using MultiDc.Backup;
global using MultiDc.Client;
global using MultiDc.Client.Hosting;
global using MultiDc.Client.Locks;
global using MultiDc.Consul;
global using MultiDc.Medallion;
global using MultiDc.Migration;
global using MultiDc.OrleansProviders;
global using MultiDc.OrleansStreams;
global using MultiDc.Ring;
global using MultiDc.Server.Hosting;
global using MultiDc.Storage;
global using MultiDc.Storage.Postgres;
global using MultiDc.TestingHost;
global using MultiDc.Web;
global using Orleans.Concurrency;
global using Orleans.Configuration;
global using Orleans.Persistence;
global using Orleans.Streams;
global using Orleans.Streams.Core;
global using Orleans.TestingHost;
global using Xunit;
global using static Pages.Variables;

namespace Pages
{
    static class Variables
    {
        public static WebApplicationBuilder builder;
        public static WebApplication app;
        public static IServiceProvider services;
        public static ISiloBuilder silo;
        public static IGrainFactory grains;
        public static IMultiDcClient client;
        public static MultiDcKeyspace shop;
        public static CancellationToken cancellationToken;
        public static string connectionString;
    }

    public interface ICartGrain : IGrainWithStringKey
    {
        Task<int> AddAsync(string item);
    }
}

namespace Pages.develop_aspnetcore
{
    partial class Page
    {
        IDistributedLockProvider locks;
    }
}

namespace Pages.develop_hosting
{
    partial class Page
    {
        string secret;
    }
}

namespace Pages.develop_keys
{
    record Cart(string Owner, int Items);

    partial class Page
    {
        MultiDcKeyspace roles;
        string state;
    }
}

namespace Pages.develop_locks
{
    partial class Page
    {
        IMultiDcLocks locks;
        MultiDcLocks elections;
        Action stop;
    }
}

namespace Pages.develop_migration
{
    partial class Page
    {
        string redisConnectionString;
        string[] customers;
        Action<RedisStorageOptions> storageOptions;
        Action<RedisReminderTableOptions> reminderOptions;
    }
}

namespace Pages.develop_queries
{
    public interface IOrderGrain : IGrainWithStringKey
    {
        Task PlaceAsync(string customer, decimal total);

        Task CancelAsync();

        Task MigrateAsync();
    }

    public interface IEmailGrain : IGrainWithStringKey
    {
        Task<bool> AssignAsync(string userId);
    }

    public interface IUserGrain : IGrainWithStringKey
    {
        Task<Guid> GetStampAsync();

        Task SetEmailAsync(string address, Guid stamp);

        Task<bool> TryReleaseAsync(string address);
    }

    public sealed class OrderGrain : Grain;

    partial class Page : Grain
    {
        const int PageSize = 20;
        IGrainQueries queries;
        IPersistentState<Order> order;
        string cursor, address, userId;
    }
}

namespace Pages.develop_streams
{
    partial class Page
    {
        IClusterClient client;
        IAsyncStream<int> orders;
    }
}

namespace Pages.develop_testing
{
    public interface IInvoiceGrain : IGrainWithStringKey
    {
        Task<string[]> ListAsync();
    }

    partial class Page
    {
        InMemoryMultiDc multiDc;
        MultiDcKeyspace data;
        InProcessTestClusterBuilder builder;
        MultiDcTestCluster cluster;
        TestApplication shop;
    }
}

namespace Pages.develop_watching
{
    partial class Page
    {
        IMultiDcClient carts;
        string lastToken;
        KeyspaceSnapshot snapshot;
        Dictionary<string, string> prices;
    }
}

namespace Pages.reference_backup
{
    partial class Page
    {
        string folder;
    }
}

namespace Pages.reference_grain_state
{
    class Circle;
}
