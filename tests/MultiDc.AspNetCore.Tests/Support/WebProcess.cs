using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace MultiDc.AspNetCore.Tests.Support;

/// <summary>A web application on Kestrel, with a login cookie and a cart in the session.</summary>
internal sealed class WebProcess(WebApplication app, LogLines log) : IAsyncDisposable
{
    public LogLines Log => log;

    public string Url => app.Urls.Single();

    /// <param name="settings">The section MultiDc.</param>
    /// <param name="application">The application's name.</param>
    /// <param name="configure">Adds the parts of MultiDc.</param>
    public static Task<WebProcess> StartAsync(IConfiguration settings, string application, Action<WebApplicationBuilder> configure) =>
        Task.Factory.StartNew(() => Start(settings, application, configure), TaskCreationOptions.LongRunning);

    public T Get<T>()
        where T : notnull => app.Services.GetRequiredService<T>();

    /// <summary>Sends a request as a browser with these cookies.</summary>
    public async Task<string> AskAsync(CookieContainer cookies, string path)
    {
        using var browser = new HttpClient(new SocketsHttpHandler { CookieContainer = cookies, UseProxy = false });
        return await browser.GetStringAsync(new Uri(Url + path));
    }

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private static WebProcess Start(IConfiguration settings, string application, Action<WebApplicationBuilder> configure)
    {
        var (builder, log) = (WebApplication.CreateEmptyBuilder(new()), new LogLines());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Logging.AddProvider(log);
        builder.Configuration.AddInMemoryCollection([.. settings.AsEnumerable(), new("MultiDc:Application", application)]);
        configure(builder);
        builder.Services.AddRouting().AddSession().AddAuthentication("cookie").AddCookie("cookie");

        var app = builder.Build();
        app.UseSession();
        app.MapGet("/login", static async context =>
        {
            await context.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.Name, "ada")], "password")));
        });
        app.MapGet("/cart", static async context =>
        {
            await context.Session.LoadAsync();
            var cart = context.Session.GetString("cart") + context.Request.Query["add"];
            context.Session.SetString("cart", cart);
            await context.Session.CommitAsync();
            await context.Response.WriteAsync($"{context.User.Identity?.Name}:{cart}");
        });
        app.MapGet("/blocking", static context => context.Response.WriteAsync($"{context.Session.GetString("cart")}"));
        try
        {
            app.StartAsync().GetAwaiter().GetResult();
            return new(app, log);
        }
        catch
        {
            app.DisposeAsync().AsTask().GetAwaiter().GetResult();
            throw;
        }
    }
}
