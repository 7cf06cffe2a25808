import{l as r,n as o}from"./chunk-5TC7H426.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
