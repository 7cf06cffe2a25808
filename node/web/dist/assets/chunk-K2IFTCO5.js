import{ua as r,va as o}from"./chunk-YIV7BVCE.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
