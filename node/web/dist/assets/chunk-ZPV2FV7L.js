import{wa as r,xa as o}from"./chunk-M3DU35MS.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
