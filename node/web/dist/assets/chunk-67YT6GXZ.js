import{wa as r,xa as o}from"./chunk-YQZJV3KV.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
