using MultiDcApp._1.Web;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo.UseMultiDcApplication("application-name").AddMultiDcGrainIndex(CartQueries.BySize));

// The page switches between these addresses when one fails. In production, a global load balancer or DNS usually does that.
var sites = builder.Configuration.GetSection("Sites").Get<Dictionary<string, string>>() ?? [];
string[] origins = [.. sites.Values, .. sites.Values.Select(site => site.Replace("localhost", "127.0.0.1"))];
builder.Services.AddCors(cors => cors.AddDefaultPolicy(policy => policy.WithOrigins(origins).AllowAnyMethod()));

var app = builder.Build();
app.UseCors();
app.UseDefaultFiles();
app.UseStaticFiles();
app.MapHealthChecks("/health");
app.MapGet("/sites", () => sites);
app.MapGet("/carts", CartQueries.FindLargestAsync);

var carts = app.MapGroup("/carts/{user}");
carts.MapGet("", (string user, IGrainFactory grains) => grains.GetGrain<ICartGrain>(user).ViewAsync());
carts.MapPut("", (string user, string item, IGrainFactory grains) => grains.GetGrain<ICartGrain>(user).AddAsync(item));
carts.MapDelete("", (string user, string item, IGrainFactory grains) => grains.GetGrain<ICartGrain>(user).RemoveAsync(item));
app.Run();
