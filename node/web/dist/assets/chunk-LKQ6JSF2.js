import{ja as r,ka as o}from"./chunk-3XZGDBFO.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
